/** Runs a test of `simulate` against real server processes. Faults that only a simulator can inject are left out. */
import { FAULT_KINDS } from "../../sim/faults/table.ts";
import type { LineSource } from "../../sim/timeline/event-log.ts";
import { EventLog } from "../../sim/timeline/event-log.ts";
import type { Coverage } from "./coverage.ts";
import { isPrecondition } from "../base/errors.ts";
import { adviceFor, headlineOf } from "../base/violation.ts";
import { cutAtAnyServer } from "../../real/any-server.ts";
import type { PlannedFault } from "../faults/faults.ts";
import { CLIENT_FAULTS } from "../faults/faults.ts";
import type { RealOptions } from "../backend/real.ts";
import { RealBackend } from "../backend/real.ts";
import { listUnstruck } from "./regressions.ts";
import { reportRun } from "../report/recorder.ts";
import { pathOf } from "../report/saved-run.ts";
import { catchUncaught } from "../runtime/uncaught.ts";
import type { Body, Outcome } from "../run/run.ts";
import type { RunPlan } from "../state/plan.ts";
import { runIn, withServerSettings } from "../run/run.ts";
import { SimulationError } from "../report/simulation-error.ts";
import { readSettings } from "../base/settings.ts";
import { Runner } from "../world/runner.ts";
import type { RunCoverage } from "../state/run-coverage.ts";

export interface RealRuns extends RealOptions {
  readonly coverage: Coverage;
  readonly seeds: Iterable<number>;
}
/** With more event loop lag than this, servers with short ticks time each other out. */
const LATENESS_MAX = 100;

type LogLine = readonly [at: number, process: string, text: string, source: LineSource];

/** The seed decides the fault schedule. Timing is real, so outcomes vary. */
export async function simulateForReal(
  name: string,
  plan: RunPlan,
  bodyFor: (seed: number) => Promise<Body>,
  { seeds, coverage, ...options }: RealRuns,
): Promise<void> {
  const leftOut = new Set<string>();
  if (plan.target === "apache" && options.kind !== "apache")
    leftOut.add('the behaviours of target: "apache", which need VIVARIUM_REAL=apache');
  try {
    for (const seed of seeds) {
      const body = await bodyFor(seed);
      const backend = new RealBackend(withServerSettings({ ...plan, seed }), options);
      try {
        // A saved fault may never strike here, and the wait for it would take real time.
        const run = (): Promise<RunCoverage> =>
          runForReal(
            name,
            { ...plan, seed, faults: realFaults(plan, backend.servers), awaitsFaults: false },
            body,
            backend,
          );
        coverage.add(await (plan.around?.(run) ?? run()));
      } finally {
        for (const one of backend.leftOut) leftOut.add(one);
        await backend.end();
      }
    }
  } finally {
    if (leftOut.size > 0) console.log(`${name}, with real servers; left out: ${[...leftOut].join("; ")}`);
  }
}

async function runForReal(name: string, plan: RunPlan, body: Body, backend: RealBackend): Promise<RunCoverage> {
  const runner = new Runner(plan, backend);
  if (readSettings(process.env).breaks)
    runner.coverage.warnings.raise("no-break", { reason: "needs simulated servers, whose runs repeat exactly" });
  const logged: LogLine[] = [];
  runner.onLog((...line) => logged.push([backend.now, ...line]));
  const release = catchUncaught();
  try {
    await backend.start(plan.serverFiles);
    const outcome = await runIn(runner, plan, body);
    const { violation } = outcome;
    const isSaved = plan.drawn === true && outcome.coverage.known === undefined;
    const missed = isSaved ? listUnstruck(plan.faults as readonly PlannedFault[], outcome.coverage) : undefined;
    if (missed !== undefined) outcome.coverage.warnings.raise("unstruck-on-real-servers", { faults: missed });
    if (violation === undefined) return outcome.coverage;
    if (isPrecondition(violation.error)) throw violation.error;
    const summary = headlineOf(violation);
    const timeline = formatRealRun(name, runner, backend, outcome, logged);
    const realTimeNote = `This run used real time: seed ${plan.seed} repeats its faults, but the outcome may differ.`;
    const busy = `This machine was busy, and up to ${backend.lateness} ms late. VIVARIUM_SLOWER=3 gives servers more time.`;
    const text = [
      summary,
      ...adviceFor(violation, outcome.coverage.supervised),
      ...outcome.coverage.warnings.notes,
      timeline,
      realTimeNote,
      ...(backend.lateness > LATENESS_MAX ? [busy] : []),
    ].join("\n\n");
    throw new SimulationError(text, violation, plan.seed, undefined);
  } finally {
    runner.end();
    release();
  }
}

function formatRealRun(
  name: string,
  runner: Runner,
  { ensemble, history }: RealBackend,
  outcome: Pick<Outcome, "violation" | "faults" | "lasted">,
  logged: readonly LogLine[],
): string {
  const eventLog = new EventLog();
  const clock = { now: 0 };
  eventLog.attach(clock, history, { payloads: new Map(), holds: () => false });
  ensemble.events.ordered.deliver(ensemble.began, [eventLog], (instant) => (clock.now = instant));
  for (const [at, process, text, source] of logged) {
    clock.now = at;
    eventLog.said(process, text, source);
  }
  const file = `${pathOf({ test: name, seed: runner.seed })}-real.html`;
  const end = `${outcome.lasted} ms with real servers`;
  const { timeline, page } = reportRun(file, name, runner, eventLog, { ...outcome, end });
  return `${timeline}\n\n${page}`;
}

/** Restricts generated faults to the kinds that exist for real processes, and lets a cut follow its process. */
function realFaults({ faults, drawn = false }: RunPlan, servers: readonly string[]): RunPlan["faults"] {
  const kinds = faults ?? CLIENT_FAULTS;
  const isReal = (kind: unknown): boolean => FAULT_KINDS.some((one) => one.kind === kind && one.real !== undefined);
  if (typeof kinds[0] === "string") return (kinds as readonly string[]).filter(isReal);
  return (kinds as readonly PlannedFault[]).map((planned) => {
    const { when, fault } = planned;
    if (fault.kind !== "cut") return planned;
    // A cut that the test wrote keeps its server, unless a call of the process triggers it.
    const caller = "passes" in when ? when.process : "client" in when ? when.client : undefined;
    const process = caller ?? (drawn && !servers.includes(fault.from) ? fault.from : undefined);
    const widened = process === undefined ? undefined : cutAtAnyServer(fault, process, servers);
    return widened === undefined ? planned : { ...planned, fault: widened };
  });
}
