/** A server's session passwords: it issues and checks them, and keeps their state (session/password-state.ts) on disk. */
import { randomBytes } from "@noble/hashes/utils.js";
import type { Context, Millis } from "../actor.ts";
import type { SessionId } from "../base/ids.ts";
import { logRefusal } from "../base/invalid.ts";
import type { ServerConfig } from "../config.ts";
import type { Choice } from "../session/key-choice.ts";
import { chooseState, fingerprintOf } from "../session/key-choice.ts";
import { isSamePassword, publicPassword, secretPasswords } from "../session/password.ts";
import { PasswordChange } from "../session/password-change.ts";
import { describePasswords, KEY_NOT_STORED, reportPasswords } from "../session/password-messages.ts";
import type { Obstacle, Offer, PasswordState } from "../session/password-state.ts";
import {
  firstState,
  formatOffer,
  formatState,
  isOutdated,
  KEY_BYTES,
  nextState,
  parseState,
  stateAfterLoss,
  versioned,
  withObstacles,
} from "../session/password-state.ts";
import type { SessionTracker } from "../session/tracker.ts";
import type { DiskIo, DiskJob, DiskRunner } from "../storage/disk/disk-runner.ts";
import { KeyFile } from "../storage/member/key-file.ts";

/** What a new leader knows when a quorum has promised its epoch. */
export interface Leadership {
  readonly epoch: number;
  readonly currentEpoch: number;
  readonly offers: readonly Offer[];
  readonly heard: readonly (readonly [id: number, obstacle: Obstacle | undefined])[];
  /** The members that have served this history before. They count only if no server has a state. Empty if it is new here. */
  readonly earlierMembers: readonly number[];
  readonly hasSessions: boolean;
}

export class SessionPasswords {
  readonly file: KeyFile;
  /** Undefined until the server has had a leader, or has read its file. */
  state: PasswordState | undefined;
  /** The start has found a snapshot without logs. */
  isSeeded = false;
  readonly #config: ServerConfig;
  /** Without a state it is a new one, which only the sessions of a read-only server use. */
  #key = "";
  #secretOf!: (session: SessionId) => Uint8Array;
  #isKeyLost = false;
  /** Of the key that this server's history has used. Undefined for a new or seeded history, or one of an earlier release. */
  #fingerprint: string | undefined;
  #change: PasswordChange | undefined;
  /** The epoch in which this server last chose the state. */
  #epoch = 0;

  constructor(config: ServerConfig, disk: DiskRunner) {
    this.#config = config;
    this.file = new KeyFile(disk);
  }

  /** What this server's configuration says. */
  get ownObstacle(): Obstacle | undefined {
    return this.#config.secretSessionPasswords === false ? "setting" : undefined;
  }

  *load(io: DiskIo): DiskJob {
    const text = yield* this.file.read(io);
    this.state = typeof text === "string" ? parseState(text) : undefined;
    this.#useKey(this.state?.key ?? drawKey(io.cx));
    this.#fingerprint = this.file.fingerprint;
    if (this.#isKeyForeign) io.cx.facts.log("warn", KEY_FOREIGN);
    this.#isKeyLost = this.state === undefined && (text !== undefined || this.file.hasMark);
    if (!this.#isKeyLost) return;
    const failure = typeof text === "object" ? text.error : text === undefined ? "it is missing" : "it is damaged";
    logRefusal(io.cx.facts, "warn", KEY_LOST, { failure, invalid: "file" });
  }

  // Clients

  /** During a change no connection is held, so each client will be issued the present kind of password. */
  onServing(sessions: SessionTracker): void {
    this.#change = this.state?.isSettled === false ? new PasswordChange(sessions) : undefined;
  }

  of(session: SessionId): Uint8Array {
    return this.state?.isSecret === false ? publicPassword(session) : this.#secretOf(session);
  }

  matches(session: SessionId, password: Uint8Array | null): boolean {
    if (isSamePassword(this.#secretOf(session), password)) return true;
    const takesPublic = this.state?.isSecret === false || this.#change?.concerns(session) === true;
    return takesPublic && isSamePassword(publicPassword(session), password);
  }

  /** For `vivarium status` on a server that serves. */
  report(leader: number, isMember: (id: number) => boolean): string[] {
    const lines = reportPasswords(this.state!, leader, isMember);
    return this.file.failure === undefined || !this.state!.isSecret ? lines : [...lines, `Warning: ${KEY_NOT_STORED}`];
  }

  // Learners

  /** For ACKEPOCH. A foreign key is left out, because a leader of an earlier release would take it. */
  get offer(): string {
    if (this.state === undefined || this.#isKeyForeign) return "";
    return formatOffer(this.state, this.#fingerprint !== undefined);
  }

  follow(cx: Context, state: PasswordState): void {
    this.#set(cx, state);
  }

  /** The leader has no key. It tells nothing of the `others`, and cannot tell when the clients have reconnected. */
  followWithoutKey(cx: Context, epoch: number, leader: number, others: readonly number[]): void {
    const before = this.state ?? firstState(this.#key, []);
    const key = this.#isKeyForeign ? drawKey(cx) : this.#key;
    const state = withObstacles(firstState(key, others), [[leader, "release"]]);
    this.#set(cx, versioned(before, { ...state, isSettled: before.isSettled && !before.isSecret }, epoch));
  }

  // A leader or a standalone server

  /** What {@link lead} would continue from. */
  choice(currentEpoch: number, offers: readonly Offer[]): Choice {
    return chooseState(this.state, this.#fingerprint, currentEpoch, offers);
  }

  /** Chooses the state of a new epoch. Calls `then` when that may be used, which may be at once. */
  lead(cx: Context, facts: Leadership, then: (cx: Context) => void): void {
    const { epoch, currentEpoch, offers, heard, earlierMembers } = facts;
    const { serverId } = this.#config;
    const latest = this.choice(currentEpoch, offers).state;
    const before = latest ?? (this.#isKeyLost ? stateAfterLoss(this.#key) : firstState(this.#key, earlierMembers));
    // The clients of a backup's sessions have the passwords of a key that is not here.
    const hasSessions = facts.hasSessions && !(latest === undefined && this.isSeeded && earlierMembers.length === 0);
    if (latest?.isSecret === true && latest.key !== this.#key && hasSessions)
      cx.facts.mark?.(this.state === undefined ? "lostKeyTaken" : "foreignKeyReplaced");
    const stateWith = (own: Obstacle | undefined): PasswordState =>
      nextState(withObstacles(before, [...heard, [serverId, own]]), hasSessions);
    const state = versioned(before, stateWith(this.ownObstacle), epoch);
    const isKeyNew = state.isSecret && !before.isSecret && !this.#isStored(state.key);
    this.#epoch = epoch;
    // Until its key is durable, the state is kept from this server's clients and from a later leader.
    this.#set(cx, isKeyNew ? versioned(before, stateWith("disk"), epoch) : state, state);
    const chosen = this.state;
    this.file.afterWrites(cx, (later) => {
      if (isKeyNew && this.state === chosen) this.#set(later, this.#isStored(state.key) ? state : chosen!);
      if (this.state !== before) this.#log(later);
      then(later);
    });
  }

  /** Returns whether the state has changed. */
  hear(cx: Context, id: number, obstacle: Obstacle | undefined): boolean {
    return this.state!.obstacles.get(id) !== obstacle && this.#revise(cx, withObstacles(this.state!, [[id, obstacle]]));
  }

  /** Whether {@link onTick} has work. */
  get isWaiting(): boolean {
    return this.#change !== undefined || this.state?.obstacles.get(this.#config.serverId) === "disk";
  }

  /** Returns whether the state has changed. `confirmedAt` is when a quorum was last heard. */
  onTick(cx: Context, confirmedAt: Millis): boolean {
    const { serverId, tickTime } = this.#config;
    const state = this.state!;
    if (state.obstacles.get(serverId) === "disk" && this.#isStored(state.key))
      return this.hear(cx, serverId, undefined);
    if (this.#change?.isOver(cx.now, confirmedAt, tickTime) !== true) return false;
    this.#revise(cx, { ...state, isSettled: true });
    this.#log(cx);
    return true;
  }

  /** The clients need the other kind of password, so they all have to reconnect. */
  get isOutdated(): boolean {
    return isOutdated(this.state!);
  }

  #revise(cx: Context, next: PasswordState): true {
    this.#set(cx, versioned(this.state!, next, this.#epoch));
    return true;
  }

  #set(cx: Context, state: PasswordState, toStore: PasswordState = state): void {
    if (this.state?.isSecret === true && state.key !== this.#key)
      cx.facts.log("warn", this.#isKeyForeign ? KEY_CORRECTED : KEY_REPLACED);
    this.state = state;
    this.#useKey(state.key);
    this.#fingerprint = fingerprintOf(state.key);
    if (state.isSettled) this.#change = undefined;
    this.file.store(cx, { text: formatState(toStore), isSecret: toStore.isSecret, fingerprint: this.#fingerprint });
  }

  get #isKeyForeign(): boolean {
    return (
      this.state !== undefined && this.#fingerprint !== undefined && this.#fingerprint !== fingerprintOf(this.#key)
    );
  }

  #useKey(key: string): void {
    if (key !== this.#key) this.#secretOf = secretPasswords((this.#key = key));
  }

  #isStored(key: string): boolean {
    return parseState(this.file.stored ?? "")?.key === key;
  }

  #log(cx: Context): void {
    const { isSecret } = this.state!;
    if (!isSecret) cx.facts.mark?.("publicPasswords");
    cx.facts.log(isSecret ? "info" : "warn", describePasswords(this.state!));
  }
}

function drawKey(cx: Context): string {
  return (cx.randomBytes ?? randomBytes)(KEY_BYTES).toHex();
}

const KEY_FOREIGN =
  "the file sessionKey has another key than this data has used: unless another member has the used key, its sessions expire";
const KEY_CORRECTED = "replacing the foreign key in the file sessionKey";
const KEY_REPLACED =
  "replacing the key in the file sessionKey with the ensemble's: any session with a password of the replaced key expires";
const KEY_LOST = "the file sessionKey is unusable: unless another member has the key, the present sessions expire";
