/**
 * Notices when a saved run before format 8 no longer causes its late write. Such a file has the second cut of `late-write`
 * at a fixed time, so the cut comes too early or too late once the program makes the call at another time.
 */
import type { Millis } from "../../core/actor.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import { handshakeTime } from "../faults/point-faults.ts";
import type { RunObserver } from "../run/run.ts";
import { isAtCall } from "../triggers/triggers.ts";
import type { FaultAtCall } from "../triggers/triggers.ts";
import type { Runner } from "../world/runner.ts";
import type { SavedRun } from "./saved-run.ts";

interface LateWrite {
  /** Holds the write at the follower. */
  readonly block: FaultAtCall;
  readonly follower: string;
  readonly cutAt: Millis;
}

/** A server has accepted the session of a process. */
interface Handshake {
  readonly process: string;
  readonly server: string | undefined;
  readonly at: Millis;
}

/** Other latencies may move an unchanged call by this much. */
const DRIFT: Millis = 20;

/** The observers that raise the note in a run of the file. Most files need none. */
export function watchTimedCuts(file: string, saved: SavedRun): RunObserver[] {
  return lateWritesOf(saved).map((write) => new TimedCut(file, write));
}

function lateWritesOf({ version = 1, drawn, target, faults }: SavedRun): LateWrite[] {
  if (version >= 8 || drawn !== true || target !== "apache") return [];
  return faults.flatMap(({ when, fault: cut, optional }) => {
    if (!("at" in when) || cut.kind !== "cut" || optional === true) return [];
    const holdsWrite = ({ when: { process }, fault }: FaultAtCall): boolean =>
      process === cut.from && fault.kind === "block" && fault.from === cut.to;
    const block = faults.filter(isAtCall).find(holdsWrite);
    return block === undefined ? [] : [{ block, follower: cut.to, cutAt: when.at }];
  });
}

class TimedCut implements RunObserver {
  readonly #file: string;
  readonly #write: LateWrite;
  readonly #handshakes: Handshake[] = [];
  #runner: Runner | undefined;

  constructor(file: string, write: LateWrite) {
    this.#file = file;
    this.#write = write;
  }

  attach(runner: Runner): void {
    this.#runner = runner;
    const { runtime } = runner.backend;
    const { onPoint } = runtime;
    runtime.onPoint = (actor, passed) => {
      if (passed.type === "connected")
        this.#handshakes.push({ process: actor.name, server: passed.peer, at: runner.now });
      return onPoint(actor, passed);
    };
  }

  detach(): void {
    const runner = this.#runner;
    const { block, follower, cutAt } = this.#write;
    const strike = runner?.backend.faultLog.strikes.find(({ scheduled }) => scheduled === block.fault);
    // A fault that has not struck has a message of its own.
    if (runner === undefined || strike === undefined) return;
    const { process } = block.when;
    const calledAt = Math.floor(strike.at / MICROS_PER_MILLI);
    const after = handshakeTime({ session: runner.supervisorOf(process).longestSession });
    const isOnTime = Math.abs(calledAt + after - cutAt) <= DRIFT;
    // Shrinking has rounded the time, so another delay may serve as well.
    const isInTime = (at: Millis): boolean => calledAt < cutAt && cutAt <= at && at < strike.until / MICROS_PER_MILLI;
    const hasMoved = this.#handshakes.some(
      (one) => one.process === process && one.server !== follower && isInTime(one.at),
    );
    if (isOnTime || hasMoved) return;
    const trigger = JSON.stringify({ ...block.when, after });
    runner.coverage.warnings.raise("outdated-cut", { file: this.#file, name: process, cutAt, calledAt, trigger });
  }
}
