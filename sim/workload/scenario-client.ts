/** What a run needs of a client, whether it speaks the protocol itself or calls core/client. */
import type { Actor, Address, Context, Millis } from "../../core/actor.ts";
import type { SessionId } from "../../core/base/ids.ts";
import type { Prng } from "../../core/base/prng.ts";
import type { Admin } from "./admin.ts";
import type { ClientHistory } from "./history.ts";
import type { Program } from "./program.ts";

export interface ScenarioClientOptions {
  readonly name: string;
  /** Where each server takes clients, by its name. */
  readonly servers: ReadonlyMap<string, Address>;
  /** Decides where it goes next and after how long. */
  readonly prng: Prng;
  readonly program: Program;
  readonly history: ClientHistory;
  /** Requests under way at most. */
  readonly pipeline: number;
  readonly sessionTimeout: Millis;
  /** Absent: `backup` and `restore` steps do nothing. */
  readonly admin?: Admin | undefined;
  readonly blame: (invariant: string, what: string) => void;
}

export interface ScenarioClient extends Actor {
  readonly session: SessionId;
  /** Where it is, or was last. */
  readonly server: string;
  /** Of its session, as a server has granted it; 0 while there is no connection. */
  readonly timeout: Millis;
  /** How long its process may pause without giving up its connection afterwards. */
  readonly pauseMax: Millis;
  /** Connected, its program at its end, and nothing is owed to it. */
  readonly settled: boolean;
  /** Replies to its requests, over all sessions. */
  readonly answered: number;
  /** Events of its watches. */
  readonly told: number;
  /** Sessions it lost without having closed or forgotten them. */
  readonly expired: number;
  /** Does something else from now on. Between events; {@link look} has it begin at once. */
  play(program: Program): void;
  look(cx: Context): void;
}
