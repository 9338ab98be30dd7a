/** The servers, hosts, network and clock that a test runs on: either simulated (simulated.ts) or real (real.ts). */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import type { Tappable } from "../../sim/wire/tap.ts";
import type { Micros } from "../../sim/base/time.ts";
import type { Fault } from "../../sim/faults/table.ts";
import type { When } from "../../sim/faults/when.ts";
import type { ProcessActor, ProcessHost } from "../runtime/process-actor.ts";
import type { Runtime } from "../runtime/runtime.ts";
import type { NodeSeen } from "../base/tree.ts";
import type { FaultLog } from "../../sim/faults/fault-log.ts";

/** A session that the servers hold open. */
export interface OpenSession {
  /** The name of the process that opened it. */
  readonly process: string;
  /** The session id. */
  readonly id: bigint;
  /** The negotiated timeout. */
  readonly timeout: Millis;
}

/** A watch that is set on a server. */
export interface ActiveWatch extends ServerWatch {
  /** The name of the process that set it. */
  readonly process: string;
}

/** Makes the actor of a new process. `run` counts them from 1. */
export type Boot = (host: ProcessHost, prng: Prng, run: number) => ProcessActor;

export interface ServerWatch {
  /** The id of the session that set it. */
  readonly session: bigint;
  /** The watched path. */
  readonly path: string;
  /** `data` is set by `exists`, `getData` and `addWatch`; `children` by `getChildren` and a non-recursive `addWatch`. */
  readonly kind: "data" | "children";
}

export interface Backend {
  /** Called just before a fault takes effect. `scheduled` may have roles where `fault` has hosts. */
  onFault: (fault: Fault, scheduled?: Fault) => void;
  /** It has each fault before `onFault` is called. */
  readonly faultLog: FaultLog;
  /** Sessions that have timed out. Real servers do not report them. */
  readonly expiries: number;
  /** The newest committed transaction. Real servers do not report it. */
  readonly committed?: number;
  hasSession(id: bigint): boolean;
  /** As `hasSession`, but true where the servers do not say. */
  mayHaveSession(id: bigint): boolean;
  watches(): ServerWatch[];
  readonly runtime: Runtime<ProcessActor>;
  /** Called after each change of the tree. Real servers are polled instead. */
  onChange: () => void;
  /** The network, for code that listens to its packets. */
  readonly network: Tappable;
  /** Names of servers, in order of id. */
  readonly servers: readonly string[];
  /** Time since the world began. */
  readonly now: Micros;
  /** The server that leads now; undefined while none does. */
  readonly leader: string | undefined;
  /** Whether there is a leader and all other servers follow it. */
  readonly united: boolean;
  /** Starts a process on a host of its own. */
  addProcess(name: string, boot: Boot): void;
  /** An independent random stream, derived from the seed. */
  fork(purpose: string): Prng;
  strike(fault: Fault): void;
  arm(when: When, fault: Fault): void;
  /** Injects the fault after `delay`, unless the faults heal first. */
  strikeAfter(delay: Millis, fault: Fault): void;
  /** Ends all faults and starts every server that is down. */
  heal(): void;
  /** The committed nodes. Throws `TreeUnavailable` while no real server answers. */
  tree(below: string): ReadonlyMap<string, NodeSeen>;
  /** Advances time to `until`, or until `isOver` after code under test has run. `endless`: hit the event limit. */
  pass(until: Millis, isOver: () => boolean): Promise<"over" | "late" | "endless">;
}
