/**
 * A scripted server that is no member. On the election port it votes for itself, with a history and a configuration that
 * are newer than any other. On the quorum port it asks to follow. It calls again whenever a connection closes.
 */
import type { Actor, Address, ConnId, Context, Millis } from "../../core/actor.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { packZxid, ZXID_ZERO, zxidHex } from "../../core/base/zxid.ts";
import { Writer } from "../../core/jute/writer.ts";
import { idle } from "../../core/own-actor.ts";
import { formatKey } from "../../core/protocol/admission-messages.ts";
import { PeerState, writeGreeting, writeNotification } from "../../core/protocol/election-messages.ts";
import { PacketType, PROTOCOL_VERSION, writeLearnerInfo, writePacket } from "../../core/protocol/quorum-packets.ts";
import { idOf } from "../base/names.ts";
import { PORTS } from "../wire/tap.ts";
import type { Listening } from "../world/host/types.ts";
import { address } from "../world/world.ts";

export const STRAY_HOST = "stray";
/** No run reaches this round or this zxid, so a member that shows one has believed the stray server. */
export const STRAY_ROUND: number = 2 ** 20;
export const STRAY_ZXID: Zxid = packZxid(2 ** 19, 0);

const RETRY: Millis = 40;
const OWN_ADDRESS = address(`${STRAY_HOST}:${PORTS.election}`);
const KEY = formatKey(new Uint8Array(16));

/** The calls to one member. */
export interface StrayCalls {
  readonly host: string;
  readonly id: number;
  readonly hasKey: boolean;
}

interface Dial {
  readonly calls: StrayCalls;
  readonly port: "election" | "quorum";
}

export class StrayServer {
  readonly listens: readonly Listening[] = [{ address: OWN_ADDRESS, port: "election" }];
  readonly calls: Set<StrayCalls> = new Set();
  /** The members whose ports have accepted a connection. */
  readonly reached: Set<StrayCalls> = new Set();
  readonly #dials = new Map<ConnId, Dial>();
  #retryAt: Millis = 0;

  readonly actor: Actor = {
    ...idle,
    deadline: () => (this.calls.size > 0 || this.#dials.size > 0 ? this.#retryAt : Infinity),
    onDeadline: (cx) => this.#dial(cx),
    onConnected: (cx, conn) => this.#introduce(cx, conn),
    // A member with a larger id calls back.
    onAccepted: (cx, conn) => this.calls.forEach((calls) => vote(cx, conn, calls)),
    onClosed: (_cx, conn) => void this.#dials.delete(conn),
  };

  #dial(cx: Context): void {
    this.#retryAt = cx.now + RETRY;
    for (const [conn, { calls }] of this.#dials) if (!this.calls.has(calls) && this.#dials.delete(conn)) cx.close(conn);
    for (const calls of this.calls) {
      for (const port of ["election", "quorum"] as const) {
        if (this.#dials.values().some((one) => one.calls === calls && one.port === port)) continue;
        this.#dials.set(cx.connect(address(`${calls.host}:${PORTS[port]}`)), { calls, port });
      }
    }
  }

  #introduce(cx: Context, conn: ConnId): void {
    const dial = this.#dials.get(conn);
    if (dial === undefined) return;
    const { host, id, hasKey } = dial.calls;
    this.reached.add(dial.calls);
    const key: Address | undefined = hasKey ? KEY : undefined;
    if (dial.port === "quorum") return cx.send(conn, followerInfo(id, key));
    const w = new Writer();
    writeGreeting(w, id, (id > idOf(host) && key) || OWN_ADDRESS);
    cx.send(conn, w.take());
    vote(cx, conn, dial.calls);
  }
}

function followerInfo(serverId: number, key: Address | undefined): Uint8Array {
  const [info, w] = [new Writer(), new Writer()];
  const ours = key && ({ passwords: "secret", key } as const);
  writeLearnerInfo(info, {
    serverId,
    protocolVersion: PROTOCOL_VERSION,
    configVersion: ZXID_ZERO,
    isVivarium: key !== undefined,
    ...ours,
  });
  writePacket(w, PacketType.followerInfo, ZXID_ZERO, info.take());
  return w.take();
}

function vote(cx: Context, conn: ConnId, { host, id }: StrayCalls): void {
  const line = (n: number, name: string): string => `server.${n}=${name}:${PORTS.quorum}:${PORTS.election}:participant`;
  const config = [line(idOf(host), host), line(id, STRAY_HOST), `version=${zxidHex(STRAY_ZXID)}`].join("\n");
  const w = new Writer();
  const history = { zxid: STRAY_ZXID, peerEpoch: 0 };
  writeNotification(w, { ...history, state: PeerState.looking, leader: id, round: STRAY_ROUND, config });
  cx.send(conn, w.take());
}
