/**
 * Records a simulated run and reports it as a text timeline and an HTML page. Both include the lines that the processes
 * logged, which the event log calls `said`.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { epochOf } from "../../core/base/zxid.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { DiskTruth } from "../../sim/checkers/disk-truth.ts";
import type { Simulator } from "../../sim/faults/simulator.ts";
import { scenario } from "../../sim/scenario/scenario.ts";
import type { RunEvent } from "../../sim/timeline/event-log.ts";
import type { Weight } from "../../sim/timeline/interval.ts";
import { EventLog } from "../../sim/timeline/event-log.ts";
import { answerOf, formatRequest } from "../../sim/timeline/operations.ts";
import { formatTimeline, missedOf, buildTimeline } from "../../sim/timeline/timeline.ts";
import type { Call } from "../../sim/workload/history.ts";
import { ClientHistory } from "../../sim/workload/history.ts";
import { renderPage } from "../../viewer/html.ts";
import type { UnsentCall } from "../../viewer/record/candidates.ts";
import { causesOf, recipeCausesOf } from "../../viewer/record/causes.ts";
import { Probe } from "../../viewer/record/probe.ts";
import type { Run } from "../../viewer/record/run.ts";
import { recordRun } from "../../viewer/record/run.ts";
import type { RunObserver, Outcome } from "../run/run.ts";
import { LIVENESS, wordingOf } from "../base/violation.ts";
import { captureOutput } from "./console-output.ts";
import { refusedAmong } from "./evidence.ts";
import { knownCausesOf } from "./known-causes.ts";
import { RecipeLog } from "./recipe-log.ts";
import { RequestPlaces } from "./request-places.ts";
import { formatPlace } from "./thrown-errors.ts";
import { readSettings } from "../base/settings.ts";
import { TEST } from "../process/simulated-process.ts";
import type { SimulatedBackend } from "../backend/simulated.ts";
import { TrafficLog } from "../../sim/timeline/traffic-log.ts";
import type { Runner } from "../world/runner.ts";
import type { Observer } from "../../sim/faults/fact-listener.ts";
import { withSubjects } from "../../sim/timeline/subjects-in-text.ts";

/** How many client requests a timeline shows in full. */
const FULL_REQUESTS_MAX = 12;
const RECIPE_EVENTS_MAX = 12;
const PRINTED_MAX = 200;

export class Recorder implements RunObserver {
  readonly #eventLog: EventLog = new EventLog();
  readonly #diskContents: DiskTruth = new DiskTruth(
    () => {},
    (host, only) => this.#simulator!.host(host).disk.files(only),
  );
  readonly listeners: readonly Observer[] = [this.#eventLog, this.#diskContents];
  #probe: Probe | undefined;
  #places: RequestPlaces | undefined;
  #recipes: RecipeLog | undefined;
  #runner: Runner | undefined;
  #simulator: Simulator | undefined;

  readonly #output: RunObserver;

  /** `prints`: the console output of processes is printed as well as recorded. */
  constructor(prints: boolean = false) {
    this.#output = captureOutput((process, text) => {
      const line = stripVTControlCharacters(text)
        .trim()
        .replace(/[\s\p{Cc}]+/gu, " ");
      const shown = line.length > PRINTED_MAX ? `${line.slice(0, PRINTED_MAX)}…` : line;
      if (process !== TEST && shown !== "") this.#eventLog.said(process, `prints ${shown}`, "console");
      return !prints;
    });
  }

  detach(): void {
    this.#output.detach!();
    this.#places?.stop();
  }

  attach(runner: Runner, backend: SimulatedBackend): void {
    const { simulator, runtime } = backend;
    this.#output.attach!(runner, backend);
    this.#runner = runner;
    runner.treeReads.isDetailed = true;
    this.#simulator = simulator;
    const history = new ClientHistory(
      () => simulator.now,
      () => epochOf(0 as Zxid),
    );
    this.#eventLog.attach(simulator, history, this.#diskContents);
    this.#probe = new Probe(simulator, this.#diskContents);
    this.#places = new RequestPlaces(() => simulator.now);
    runtime.withPlace = this.#places.withPlace;
    runtime.traffic = new TrafficLog(history, this.#places.placeOf);
    runtime.resumedAt = this.#places.resumedAt;
    this.#recipes = new RecipeLog(this.#eventLog, this.#places);
    runtime.recipeListenerOf = this.#recipes.listenerOf;
    runner.onLog((process, text, source) => {
      const thrown = source === "error" ? runner.supervisorOf(process).thrown : undefined;
      this.#eventLog.said(process, thrown === undefined ? text : text + formatPlace(thrown), source);
    });
  }

  report(file: string | undefined, name: string, outcome: Outcome): RunReport {
    const { events, lasted, violation } = outcome;
    const end = `${events} events in ${lasted} ms of virtual time`;
    const ending = { ...outcome, end, unsent: this.#places!.unsent, recipes: this.#recipes! };
    const { timeline, page } = reportRun(file, name, this.#runner!, this.#eventLog, ending, this.#probe);
    const hung = violation?.property === LIVENESS ? this.#runner!.unfinished : [];
    return { timeline: [timeline, ...hung.flatMap((process) => this.#formatLastReply(process))].join("\n"), page };
  }

  /** A process that hangs is often retrying one request. */
  #formatLastReply(process: string): string[] {
    const { calls, connections } = this.#eventLog.history;
    const isHeartbeat = (one: Call): boolean => one.request.op === "multi" && this.#recipes!.isOfLock(one);
    const call = calls.findLast((one) => one.client === process && one.answered !== Infinity && !isHeartbeat(one));
    if (call === undefined) return [];
    const { request } = call;
    const node = "path" in request ? this.#runner!.backend.tree(request.path).get(request.path) : undefined;
    const isOwn = connections.some(({ client, session }) => client === process && session === node?.ephemeralOwner);
    const owner = isOwn ? `, and the node is ${process}'s own` : "";
    return [`Last reply to ${process}: ${process} ${formatRequest(call)}: ${answerOf(call)}${owner}.`];
  }
}

interface Ending extends Pick<Outcome, "violation" | "faults"> {
  /** Summarizes the size of the run. */
  readonly end: string;
  readonly unsent?: readonly UnsentCall[];
  readonly recipes?: RecipeLog;
}

interface RunReport {
  readonly timeline: string;
  /** A line about the run page. */
  readonly page: string;
}

/** Formats the timeline, and writes the run page to `file`, if any. An error with the page must not hide the failure itself. */
export function reportRun(
  file: string | undefined,
  name: string,
  runner: Runner,
  eventLog: EventLog,
  ending: Ending,
  probe?: Probe,
): RunReport {
  const { unsent = [], recipes } = ending;
  const timelineWith = (listed?: ReadonlySet<RunEvent>): Run["timeline"] =>
    runOf(name, runner, eventLog, ending, readSettings(process.env).fullTimeline, listed).timeline;
  let timeline: Run["timeline"] | undefined;
  let page = `Run page: ${file}`;
  try {
    const run = runOf(name, runner, eventLog, { ...ending, end: "no violation" }, true);
    const recording = recordRun({ ...run, probe, causes: knownCausesOf(runner, eventLog, unsent, recipes) });
    timeline = { ...timelineWith(recipeCausesOf(recording)), causes: causesOf(recording) };
    if (file === undefined) return { timeline: formatTimeline(timeline), page: "" };
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, renderPage({ recording }));
  } catch (error) {
    page = `The run page cannot be written: ${(error as Error).message}`;
  }
  return { timeline: formatTimeline(timeline ?? timelineWith()), page };
}

/** The healings that follow another one, with no fault between them. */
function repeatedHealings(eventLog: EventLog, { coverage }: Runner): Set<RunEvent> {
  const faults = eventLog
    .events()
    .filter((event) => event.kind === "fault")
    .filter(({ fault, scheduled }) => fault.kind === "heal" || coverage.hits.has(scheduled));
  return new Set(faults.filter(({ fault }, i) => fault.kind === "heal" && faults[i - 1]?.fault.kind === "heal"));
}

/** A service may take a lock hundreds of times, which would displace the other lines of a short timeline. */
function routineEvents(eventLog: EventLog, listed: ReadonlySet<RunEvent>): RunEvent[] {
  const others = eventLog.serverEvents.filter(
    (event) => event.kind === "said" && event.source === "recipe" && !listed.has(event),
  );
  return others.length > RECIPE_EVENTS_MAX ? others : [];
}

/** `listed`: the events of recipes that are among the causes. */
function runOf(
  name: string,
  runner: Runner,
  eventLog: EventLog,
  { violation, faults, end }: Ending,
  full: boolean,
  listed: ReadonlySet<RunEvent> = new Set(),
): Run {
  const described = scenario({
    name,
    seed: runner.seed,
    voters: runner.servers.length,
    clients: runner.clients.map(() => ({})),
    faults: [...faults],
    calmAt: runner.healedAt,
  });
  const hosts = [...runner.servers, ...runner.clients, TEST];
  const worded = violation && withSubjects({ ...wordingOf(violation), at: violation.at }, hosts, eventLog.history);
  const missed = missedOf(faults, eventLog);
  const { hits, faults: struck } = runner.coverage;
  const firstError = eventLog.events().find((event) => event.kind === "said" && event.source === "error");
  // Highlight the first error and the injected faults, but not the crashes that only implement a restart.
  const weightOf = (event: RunEvent): Weight | undefined => {
    if (event === firstError || listed.has(event) || (event.kind === "fault" && hits.has(event.scheduled)))
      return "key";
    return event.kind === "said" && (event.source === "console" || event.source === "recipe") ? "minor" : undefined;
  };
  const isOfInterest = (path: string): boolean => runner.treeReads.covers(path) || violation!.what.includes(path);
  const ending = {
    violation: worded,
    end,
    missed,
    struck: struck.length,
    keyTxns: runner.treeReads.writesAmong,
    keyCalls: violation === undefined ? [] : refusedAmong(eventLog.history.calls, isOfInterest),
    omitted: new Set([...repeatedHealings(eventLog, runner), ...(full ? [] : routineEvents(eventLog, listed))]),
  };
  const timeline = {
    ...buildTimeline(described, eventLog, ending, full ? { full } : { toldMax: FULL_REQUESTS_MAX, weightOf }),
    names: [...runner.clients, TEST],
  };
  return { servers: runner.servers, clients: runner.clients, log: eventLog, timeline, violation: worded };
}
