/**
 * Which session passwords an ensemble issues and accepts. A leader chooses this state, and its learners store it before
 * they adopt its epoch. A standalone server acts as a leader without learners. See docs/internals/passwords.md.
 */
import { crc32 } from "../base/checksums.ts";
import { packZxid } from "../base/zxid.ts";
import { encodeUtf8 } from "../jute/utf8.ts";

export const KEY_BYTES = 32;

/**
 * Why a server keeps the passwords public:
 * - `setting`: it has `secretSessionPasswords=false`;
 * - `release`: it runs Apache ZooKeeper or an earlier release;
 * - `unheard`: it was a member before there was a key, and has not connected since;
 * - `disk`: it leads, and cannot store a new key.
 */
export type Obstacle = "setting" | "release" | "unheard" | "disk";

export interface PasswordState {
  /** In hexadecimal. */
  readonly key: string;
  /** The kind that is issued. It changes only between epochs, when every client has to reconnect. */
  readonly isSecret: boolean;
  /** Every live session has been issued that kind. Until then, the sessions from before the change may use either. */
  readonly isSettled: boolean;
  /** By server id. Without any, the next epoch has secret passwords. */
  readonly obstacles: ReadonlyMap<number, Obstacle>;
  /** Orders the states of the servers that have the same currentEpoch. */
  readonly version: number;
}

/** A learner's state, as it reports it with its promise. */
export interface Offer {
  readonly state: PasswordState;
  readonly currentEpoch: number;
  /** Its key matches that server's fingerprint (key-choice.ts). */
  readonly isConfirmed: boolean;
}

/** The state of a server that has found no file. `unheard` may still run without a key. */
export function firstState(key: string, unheard: readonly number[]): PasswordState {
  const obstacles = new Map(unheard.map((id) => [id, "unheard" as const]));
  return { key, isSecret: false, isSettled: true, obstacles, version: 0 };
}

/** The state of a server that has had secret passwords, and has lost their key. Public ones do not return for that. */
export function stateAfterLoss(key: string): PasswordState {
  return { key, isSecret: true, isSettled: true, obstacles: new Map(), version: 0 };
}

/**
 * The state that a new leader continues from. No learner of its quorum has a later currentEpoch. One with an earlier epoch
 * may have a state that never took effect, so it counts only if the leader has lost its own. Before the first epoch, the
 * others' states are those of unrelated standalone servers.
 */
export function latestState(
  own: PasswordState | undefined,
  currentEpoch: number,
  offers: readonly Omit<Offer, "isConfirmed">[],
): PasswordState | undefined {
  const candidates = offers.filter(
    (offer) => own === undefined || (offer.currentEpoch === currentEpoch && currentEpoch > 0),
  );
  if (own !== undefined) candidates.unshift({ state: own, currentEpoch });
  return candidates.sort((a, b) => b.currentEpoch - a.currentEpoch || b.state.version - a.state.version)[0]?.state;
}

/** Records what was heard of each of these servers. Undefined stands for no obstacle. */
export function withObstacles(
  state: PasswordState,
  heard: Iterable<readonly [id: number, obstacle: Obstacle | undefined]>,
): PasswordState {
  const obstacles = new Map(state.obstacles);
  for (const [id, obstacle] of heard) {
    if (obstacle === undefined) obstacles.delete(id);
    else obstacles.set(id, obstacle);
  }
  return { ...state, obstacles };
}

/** Whether the obstacles call for the other kind of password. */
export function isOutdated({ isSecret, obstacles }: PasswordState): boolean {
  return isSecret === obstacles.size > 0;
}

/** The state for a new epoch. */
export function nextState(state: PasswordState, hasSessions: boolean): PasswordState {
  const changes = isOutdated(state);
  return { ...state, isSecret: state.obstacles.size === 0, isSettled: !hasSessions || (state.isSettled && !changes) };
}

/** `next` with a later version, or `before` if nothing else differs. Most epochs therefore write no file. */
export function versioned(before: PasswordState, next: PasswordState, epoch: number): PasswordState {
  if (formatState(before) === formatState({ ...next, version: before.version })) return before;
  return { ...next, version: Math.max(before.version + 1, packZxid(epoch, 0)) };
}

/** The text of the file, and of the packets between members. */
export function formatState(state: PasswordState): string {
  return withChecksum(linesOf(state));
}

/** The text in ACKEPOCH. */
export function formatOffer(state: PasswordState, isConfirmed: boolean): string {
  return withChecksum(linesOf(state) + (isConfirmed ? CONFIRMED : ""));
}

const CONFIRMED = "confirmed\n";

function linesOf({ key, isSecret, isSettled, obstacles, version }: PasswordState): string {
  const lines = [
    `key ${key}`,
    `passwords ${isSecret ? "secret" : "public"} ${isSettled ? "settled" : "changing"}`,
    `version ${version}`,
    ...[...obstacles].sort(([a], [b]) => a - b).map(([id, obstacle]) => `server ${id} ${obstacle}`),
  ];
  return `${lines.join("\n")}\n`;
}

const HEAD = /^key ([0-9a-f]{64})\npasswords (secret|public) (settled|changing)\nversion (\d{1,16})\n/;
const OBSTACLE = /^server (\d{1,16}) (setting|release|unheard|disk)$/gm;

/** Undefined if the text is damaged. A later release may add lines, which are ignored. */
export function parseState(text: string): PasswordState | undefined {
  const [, key, kind, progress, version] = HEAD.exec(text) ?? [];
  if (key === undefined || withChecksum(text.slice(0, text.lastIndexOf("checksum "))) !== text) return undefined;
  const obstacles = new Map(Array.from(text.matchAll(OBSTACLE), ([, id, why]) => [Number(id), why as Obstacle]));
  return { key, isSecret: kind === "secret", isSettled: progress === "settled", obstacles, version: Number(version) };
}

export function parseOffer(text: string, currentEpoch: number): Offer | undefined {
  const state = parseState(text);
  return state && { state, currentEpoch, isConfirmed: text.includes(`\n${CONFIRMED}`) };
}

function withChecksum(text: string): string {
  return `${text}checksum ${(crc32(encodeUtf8(text)) >>> 0).toString(16)}\n`;
}
