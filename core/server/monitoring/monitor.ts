/** A server as monitoring sees it: its status for the HTTP endpoints, and the dispatch of four-letter words. */
import type { Context, Facts, Millis } from "../../actor.ts";
import type { ServerConfig } from "../../config.ts";
import type { ServerState } from "../../pipeline/state.ts";
import type { ServerStats } from "../../pipeline/stats.ts";
import type { QuorumView } from "../../quorum/view.ts";
import type { RoleDescription } from "../../zab/role.ts";
import type { Word } from "../../protocol/words.ts";
import type { DiskRunner } from "../../storage/disk/disk-runner.ts";
import { StorageError } from "../../storage/disk/disk-runner.ts";
import { directorySizes } from "../../storage/disk/listing.ts";
import type { ClientLink } from "../clients/connection.ts";
import type { ClientPort, ServerMode } from "../clients/port.ts";
import type { WordAnswer } from "../clients/words.ts";
import { LATER } from "../clients/words.ts";
import type { LossRecord } from "../../storage/member/recovery-state.ts";
import type { Waiting } from "../data-loss/wait-messages.ts";
import { answerWord, isWhitelisted } from "./four-letter-words.ts";
import { ResourceWarnings } from "./resources.ts";
import { SequenceWarnings } from "./sequence-counters.ts";

/** The part of the status that depends on the server's role. */
export interface ServerFacts {
  /** Undefined while the server does not serve. */
  readonly state: ServerState | undefined;
  readonly mode: ServerMode;
  /** Set on an ensemble member that leads, follows or observes. */
  readonly role?: RoleDescription | undefined;
  /** The active and the proposed configuration. Set on an ensemble member. */
  readonly view?: QuorumView | undefined;
  /** Why an ensemble member does not serve, another does not join it, or a single server takes no writes. */
  readonly waiting?: Waiting | undefined;
  /** @internal The refusals between a member that serves and others. While it waits, they are in its reason. */
  readonly refused?: string | undefined;
  /** @internal The last loss of data that the ensemble has accepted. */
  readonly acceptedLoss?: LossRecord | undefined;
  /** @internal The lines of `vivarium status` about the session passwords. */
  readonly passwords?: readonly string[];
  /** @internal Its lines about the ids that any caller can take. */
  readonly unprotected?: readonly string[];
  /** @internal */
  readonly hasPublicPasswords?: boolean;
  /** Another process has changed files that a restart needs, and they are not repaired yet. */
  readonly lacksFiles?: boolean;
  /** @internal A single server answers reads only, because of its storage. Its mode stays `standalone`. */
  readonly refusesWrites?: boolean;
  /** Set on an ensemble member. */
  readonly acceptedEpoch?: number | undefined;
  readonly servingSince?: Millis | undefined;
}

export interface ServerStatus extends ServerFacts {
  readonly config: ServerConfig;
  readonly stats: ServerStats;
  readonly port: ClientPort;
  /** Stored for `gtmk` and `stmk`; nothing is traced. */
  readonly trace: { mask: bigint };
}

export class Monitor {
  readonly #config: ServerConfig;
  readonly #port: ClientPort;
  readonly #facts: () => ServerFacts;
  readonly #disk: DiskRunner;
  /** The default trace mask of Java's ZooTrace. */
  readonly #trace = { mask: 306n };
  readonly #stats: ServerStats;
  readonly #sequences = new SequenceWarnings();
  readonly #resources = new ResourceWarnings();

  constructor(config: ServerConfig, stats: ServerStats, port: ClientPort, disk: DiskRunner, facts: () => ServerFacts) {
    this.#disk = disk;
    this.#stats = stats;
    this.#config = config;
    this.#port = port;
    this.#facts = facts;
  }

  status(): ServerStatus {
    return { ...this.#facts(), config: this.#config, stats: this.#stats, port: this.#port, trace: this.#trace };
  }

  /** @internal Logs what no event causes. A real host calls it regularly, and says how late its timer was. */
  tick(facts: Facts, now: Millis, lag: Millis): void {
    this.#stats.observe("event_loop_lag_ms", lag);
    // The host measures it again when it is read.
    this.#config.description.keptBytes?.();
    this.#config.description.volumes?.();
    const status = this.status();
    const { state } = status;
    this.#resources.tick(facts, now, status);
    // No request waits for a server that is loading its data.
    this.#stats.slow.tick(facts, now, state === undefined ? 0 : lag);
    if (state !== undefined) this.#sequences.tick(facts, now, state.tree);
  }

  answer(cx: Context, link: ClientLink, word: Word, rest: Uint8Array): WordAnswer {
    if (!isWhitelisted(word, this.#config)) {
      return `${word} is not executed because it is not in the whitelist.\n`;
    }
    const measured = (word === "dirs" || word === "conf") && this.#facts().state !== undefined;
    if (!measured) return this.#text(cx, link, word, rest, [0, 0]);
    this.#disk.run(cx, directorySizes, (then, result) => {
      const sizes = result instanceof StorageError ? ([0, 0] as const) : result;
      this.#port.words.answerLater(then, link, this.#text(then, link, word, rest, sizes) ?? "");
    });
    return LATER;
  }

  #text(
    cx: Context,
    link: ClientLink,
    word: Word,
    rest: Uint8Array,
    sizes: readonly [number, number],
  ): string | Generator<string> | undefined {
    return answerWord(cx, { ...this.status(), directorySizes: sizes }, link, word, rest);
  }
}
