/** The interface shared by the two simulated clients: SimClient (wire protocol) and LibraryClient (core/client). */
import type { Actor, Address, Context, Millis } from "../../core/actor.ts";
import type { SessionId } from "../../core/base/ids.ts";
import type { Prng } from "../../core/base/prng.ts";
import type { Admin } from "./admin.ts";
import type { ClientHistory } from "./history.ts";
import type { SideConnections } from "./side-connections.ts";
import type { Program } from "./program.ts";
import type { ReportViolation } from "../base/finding.ts";

export interface ScenarioClientOptions {
  readonly name: string;
  readonly servers: ReadonlyMap<string, Address>;
  readonly prng: Prng;
  readonly program: Program;
  readonly history: ClientHistory;
  /** The maximum number of requests in flight. */
  readonly pipeline: number;
  readonly sessionTimeout: Millis;
  readonly reconnectDelayMax?: Millis | undefined;
  /** Absent: `backup` and `restore` steps do nothing. */
  readonly admin?: Admin | undefined;
  /** Absent: `misbehave` steps do nothing. */
  readonly side?: SideConnections | undefined;
  readonly report: ReportViolation;
}

export interface ScenarioClient extends Actor {
  readonly session: SessionId;
  readonly server: string;
  readonly side: SideConnections | undefined;
  /** The negotiated session timeout; 0 while disconnected. */
  readonly timeout: Millis;
  /** The longest pause of its process that its connection survives. */
  readonly pauseMax: Millis;
  /** It is connected, its program has finished, and no reply is pending. */
  readonly settled: boolean;
  /** Replies to its requests, over all sessions. */
  readonly answered: number;
  readonly eventsReceived: number;
  /** Sessions that expired without being closed or abandoned. */
  readonly expired: number;
  /** Replaces its program. Call it between events; {@link wake} starts the program at once. */
  setProgram(program: Program): void;
  wake(cx: Context): void;
}
