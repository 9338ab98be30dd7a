/**
 * Chooses the requests and watch events that "Causes" lists if it has room: those next to each fault, and the last ones of
 * the processes that a violation concerns. It needs no knowledge of what a condition read.
 */
import { Reader } from "../../core/jute/reader.ts";
import { DefaultMap } from "../../sim/base/default-map.ts";
import type { Micros } from "../../sim/base/time.ts";
import { parentOf } from "../../sim/model/tree-model.ts";
import type { ClientEvents } from "../../sim/timeline/event-log.ts";
import type { Operations } from "../../sim/timeline/operations.ts";
import type { Call } from "../../sim/workload/history.ts";
import { mayChangeTree, pathsOf } from "../../sim/workload/history.ts";
import type { Candidate, Candidates, UnsentCall } from "../../viewer/record/candidates.ts";
import { watchesOfLocks } from "../../viewer/record/lock-requests.ts";

export interface Strike {
  readonly at: Micros;
  readonly hosts: readonly string[];
}

export interface Surroundings {
  readonly history: ClientEvents;
  readonly operations: Operations;
  readonly unsent: readonly UnsentCall[];
  /** The requests inside locks and elections, which are no candidates. */
  readonly ofLocks: ReadonlySet<Call>;
  /** The calls with which recipes keep a cache or a node up to date. */
  readonly background: ReadonlySet<Call | UnsentCall>;
  readonly faults: readonly Strike[];
  /** The processes whose last requests matter. */
  readonly processes: readonly string[];
  /** The time of the violation. */
  readonly at: Micros;
}

const FAULTS_MAX = 3;
const PROCESSES_MAX = 3;
const LOST_MAX = 3;
const UNSENT_MAX = 100;
/** A fault that a request or an event triggers strikes within this time. */
const TRIGGERED: Micros = 5000;

/** Candidates by rank, the most telling first. */
type Ranks = readonly (readonly (Candidate | undefined)[])[];

export function candidatesIn(run: Surroundings): Pick<Candidates, "first" | "further"> {
  const requests = new Requests(run);
  const faults = run.faults.filter(({ at }) => at <= run.at).reverse();
  const around = (fault: Strike): Ranks[] =>
    processesHitBy(run.history, fault).map((name) => requests.around(name, fault.at));
  const all: Ranks[] = [
    [[requests.neverSent(), ...requests.lost()]],
    ...faults.slice(0, FAULTS_MAX).flatMap(around),
    ...requests.latestOf(run.processes).map((last) => requests.behind(last)),
    ...faults.slice(FAULTS_MAX, 2 * FAULTS_MAX).flatMap((fault) => around(fault).map(([hit = []]) => [[], [], hit])),
  ];
  const [first, ...further] = [0, 1, 2, 3].map((rank) =>
    all.flatMap((ranks) => ranks[rank] ?? []).filter((one) => one !== undefined),
  );
  return { first: first!, further: further.flat() };
}

/** Those that the fault names, or else the clients of its servers. */
export function processesHitBy({ calls, connections }: ClientEvents, { at, hosts }: Strike): string[] {
  const named = hosts.filter((host) => connections.some(({ client }) => client === host));
  const servers = new Map(connections.filter(({ began }) => began <= at).map((one) => [one.client, one.server]));
  const served = [...servers].flatMap(([client, server]) => (hosts.includes(server) ? client : []));
  const isOpen = (name: string): boolean =>
    calls.findLast(({ client, asked }) => client === name && asked <= at)?.request.op !== "closeSession";
  return (named.length > 0 ? named : served.filter(isOpen)).slice(0, PROCESSES_MAX);
}

class Requests {
  readonly #run: Surroundings;
  readonly #calls: readonly Call[];
  /** The requests that changed the tree, in order of zxid. */
  readonly #writes: readonly Call[];
  /** The nodes that each of them created, changed or deleted. */
  readonly #nodes: Map<Call, readonly string[]> = new Map();

  constructor(run: Surroundings) {
    this.#run = run;
    this.#calls = run.history.calls.filter(
      (call) => call.asked <= run.at && call.request.op !== "closeSession" && !run.ofLocks.has(call),
    );
    const ephemerals = new DefaultMap<bigint, Set<string>>(() => new Set());
    for (const { call, error } of run.operations.txns) {
      if (call === undefined || call.asked > run.at || error !== undefined || !mayChangeTree(call.request)) continue;
      const { request, session } = call;
      const nodes = request.op === "closeSession" ? [...ephemerals.of(session)] : nodesOf(call);
      if (request.op === "delete") for (const owned of ephemerals.values()) owned.delete(request.path);
      if (request.op === "create" && request.mode?.startsWith("ephemeral")) ephemerals.of(session).add(nodes.at(-1)!);
      this.#nodes.set(call, nodes);
    }
    this.#writes = [...this.#nodes.keys()].filter((call) => !run.ofLocks.has(call));
  }

  /** The last write that failed in its client, and that its process did not repeat. */
  neverSent(): UnsentCall | undefined {
    const isRepeated = ({ lane, at, op, path }: UnsentCall): boolean =>
      this.#calls.some(
        (call) =>
          call.client === lane &&
          call.asked >= at &&
          call.request.op === op &&
          (path === undefined || pathsOf(call).includes(path)),
      );
    return this.#run.unsent
      .filter(({ at, isWrite }) => isWrite && at <= this.#run.at)
      .slice(-UNSENT_MAX)
      .findLast((call) => !isRepeated(call));
  }

  /** The writes whose connection ended before their reply. Their process cannot know whether they were carried out. */
  lost(): Call[] {
    const { connections } = this.#run.history;
    const isLost = ({ client, asked, answered }: Call): boolean =>
      answered === Infinity && connections.some((one) => one.client === client && one.began > asked);
    return this.#calls.filter((call) => changesNodes(call) && isLost(call)).slice(-LOST_MAX);
  }

  /** What a process was doing at a fault, what it did next, and what others wrote to those nodes meanwhile. */
  around(process: string, at: Micros): Ranks {
    const { background } = this.#run;
    const all = this.#calls.filter(({ client }) => client === process);
    const isRoutine = (call: Call): boolean => background.has(call) && (!changesNodes(call) || call.answered <= at);
    const own = all.every((call) => background.has(call)) ? all : all.filter((call) => !isRoutine(call));
    const index = own.findLastIndex(({ asked }) => asked <= at);
    const [before, hit, next, afterNext] = [own[index - 1], own[index], own[index + 1], own[index + 2]];
    const wasUnderWay = hit !== undefined && hit.answered > at;
    const isOfLock = watchesOfLocks(this.#run.history.calls, this.#run.ofLocks);
    const events = this.#run.history.connections
      .filter(({ client }) => client === process)
      .flatMap(({ heard }) => heard.filter((one) => one.kind === "event"))
      .filter(({ path }) => !isOfLock(process, path))
      .map((event) => ({ lane: process, at: event.at }));
    const earlier = events.findLast((event) => event.at <= at && event.at >= (before?.asked ?? 0));
    const later = events.find((event) => event.at > at);
    const unsent = this.#run.unsent.filter(
      (call) =>
        call.lane === process && call.at >= at && call.at <= this.#run.at && (call.isWrite || !background.has(call)),
    );
    const from = (wasUnderWay ? before : hit)?.asked ?? at;
    const until = (wasUnderWay && hit.answered !== Infinity ? hit : next)?.answered ?? Infinity;
    const meanwhile = this.#writes.filter(
      (write) =>
        write.client !== process &&
        write.answered >= from &&
        write.asked <= until &&
        [hit, next].some((call) => call !== undefined && this.#affects(write, call)),
    );
    const nextWrite = own.slice(index + 1).find(changesNodes);
    const isTrigger = earlier !== undefined && at - earlier.at <= TRIGGERED;
    return [
      [hit, unsent.find(({ isWrite }) => isWrite)],
      [next, meanwhile[0], isTrigger ? earlier : undefined],
      [wasUnderWay ? before : undefined, nextWrite, meanwhile.at(-1), unsent[0]],
      [earlier, later, next !== undefined && !changesNodes(next) ? afterNext : undefined],
    ];
  }

  /** The last request of each process, the newest first. */
  latestOf(processes: readonly string[]): Call[] {
    const calls = processes.flatMap((name) => this.#calls.findLast(({ client }) => client === name) ?? []);
    return calls.sort((a, b) => b.asked - a.asked).slice(0, PROCESSES_MAX);
  }

  /** The writes that decided the result of a request, and the requests of its process that led to it. */
  behind(last: Call): Ranks {
    const zxid = this.#run.operations.ofCall(last).zxid || (last.answered === Infinity ? Infinity : last.zxid);
    const writes = this.#writes.filter(
      (write) => write !== last && this.#run.operations.ofCall(write).zxid <= zxid && this.#affects(write, last),
    );
    const own = this.#calls.slice(0, this.#calls.lastIndexOf(last)).filter(({ client }) => client === last.client);
    const basis = own.findLast((call) => !changesNodes(call) && this.#affects(last, call));
    return [[], [last, writes.at(-1)], [basis, writes.at(-2)], [own.findLast((call) => this.#nodes.has(call))]];
  }

  /** Whether the result of `call` depends on a node of `write`: the same node, a child, or a parent that is deleted. */
  #affects(write: Call, call: Call): boolean {
    const { op } = call.request;
    const dependsOnChildren = op.startsWith("getChildren") || op === "addWatch" || op === "delete";
    const dependsOnParent = op === "create" && write.request.op === "delete";
    return (this.#nodes.get(write) ?? pathsOf(write)).some((node) =>
      pathsOf(call).some(
        (path) =>
          path === node ||
          (dependsOnChildren && path === parentOf(node)) ||
          (dependsOnParent && parentOf(path) === node),
      ),
    );
  }
}

function changesNodes({ request }: Call): boolean {
  return request.op !== "closeSession" && mayChangeTree(request);
}

/** The name of a sequential node is in the reply. */
function nodesOf(write: Call): readonly string[] {
  const { request, body } = write;
  const isNamed = request.op === "create" && request.mode?.includes("Sequential") === true && body.length > 0;
  return isNamed ? [new Reader(body).string() ?? ""] : pathsOf(write);
}
