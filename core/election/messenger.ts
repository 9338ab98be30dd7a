/** Encodes and decodes notifications (Java: FastLeaderElection.Messenger). Each carries the sender's configuration. */
import type { Context } from "../actor.ts";
import { Writer } from "../jute/writer.ts";
import type { Notification } from "../protocol/election-messages.ts";
import { PeerState, readNotification, writeNotification } from "../protocol/election-messages.ts";
import { QuorumConfig } from "../quorum/config.ts";
import type { QuorumView } from "../quorum/view.ts";
import type { Links } from "./links.ts";
import type { Vote } from "./vote.ts";
import { logRefusal } from "../base/invalid.ts";
import type { ElectionHost } from "./host.ts";

/**
 * Only a corrupt notification leads to this round, and one beyond it is ignored. The logical clock stops here, and
 * later elections share the round.
 */
export const ROUND_MAX: number = 2 ** 48;

export class Messenger {
  readonly #view: QuorumView;
  readonly #contacts: ElectionHost["contacts"];
  readonly #links: Links;
  readonly #writer = new Writer();
  /** The last configuration that differed from this server's. It is parsed once, however often it comes. */
  #text = "";
  #config: QuorumConfig | undefined;

  constructor({ view, contacts }: ElectionHost, links: Links) {
    this.#contacts = contacts;
    this.#view = view;
    this.#links = links;
  }

  send(cx: Context, id: number, state: PeerState, vote: Vote, round: number): void {
    this.#links.send(cx, id, this.encode(state, vote, round));
  }

  /** Sends a LOOKING notification to every other voter. */
  broadcast(cx: Context, vote: Vote, round: number): void {
    const message = this.encode(PeerState.looking, vote, round);
    for (const id of this.#view.voters()) if (id !== this.#view.myId) this.#links.send(cx, id, message);
  }

  /** After an election, a voter that reconnects is sent the result instead of this server's last LOOKING vote. */
  replaceLast(state: PeerState, vote: Vote): void {
    const message = this.encode(state, vote, vote.round);
    for (const id of this.#view.voters()) this.#links.replaceLast(id, message);
  }

  encode(state: PeerState, { leader, zxid, peerEpoch }: Vote, round: number): Uint8Array {
    const config = this.#view.current.text();
    writeNotification(this.#writer.clear(), { state, leader, zxid, round, peerEpoch, config });
    return this.#writer.take();
  }

  read(cx: Context, from: number, bytes: Uint8Array, start: number, end: number): Notification | undefined {
    const n = readNotification(bytes, start, end);
    if (n !== undefined && n.round <= ROUND_MAX) return n;
    this.#contacts?.onRefused(cx.now, { kind: "protocol", reason: "malformed election message", server: from });
    logRefusal(cx.facts, "warn", "ignoring a malformed election message", {
      server: from,
      bytes: end - start,
      invalid: "message",
    });
    return undefined;
  }

  /** An unreadable configuration is ignored, and its vote still counts (ZOOKEEPER-3769). Apache 3.8 may send an empty one. */
  newerConfig(cx: Context, from: number, { config: text }: Notification): QuorumConfig | undefined {
    if (!text || text === this.#view.current.text()) return undefined;
    if (text !== this.#text) {
      const config = QuorumConfig.parse(text);
      this.#text = text;
      this.#config = "error" in config ? undefined : config;
      if ("error" in config)
        logRefusal(cx.facts, "warn", "unreadable configuration in an election message", {
          server: from,
          error: config.error,
          invalid: "message",
        });
    }
    return this.#config !== undefined && this.#config.version > this.#view.current.version ? this.#config : undefined;
  }
}
