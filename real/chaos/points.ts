/**
 * Finds the points of a recorded run at which faults can be injected (replies, entries to critical sections, idle
 * times, waits on watches), and triggers that find them again in a run that differs a little.
 */
import type { Millis } from "../../core/actor.ts";
import { printable } from "../../core/base/printable.ts";
import type { RequestType } from "../../core/protocol/op-codes.ts";
import { codesWhere, opName } from "../../core/protocol/op-codes.ts";
import { ENTERS } from "../../sim/faults/when.ts";
import type { FaultPoint } from "../../sim/search/planner.ts";
import type { Planned } from "../control/records.ts";
import { ANY, COPY } from "../control/records.ts";
import type { FaultName } from "./faults.ts";
import { LAG_MAX, LAGGING } from "./faults.ts";
import type { Step } from "./steps.ts";
import { DONE, isCounted } from "./steps.ts";

export interface Point extends FaultPoint {
  readonly faults: readonly FaultName[];
  readonly step: Step;
  readonly index: number;
  readonly type: "write" | "entry" | "idle" | "wait" | "start" | "other";
  /** The time of an idle or waiting point, which lies after its step. */
  readonly at?: Millis;
}

export interface Recording {
  readonly steps: readonly Step[];
  /** When the commands ended, or were about to be stopped. */
  readonly end: Millis;
}

const namesOf = (kind: RequestType["kind"]): string[] =>
  Array.from(
    codesWhere((row) => row.faults && row.kind === kind),
    opName,
  );
const WRITES: ReadonlySet<string> = new Set([...namesOf("write"), "closeSession"]);
const READS: ReadonlySet<string> = new Set(namesOf("read"));
/** Sequence numbers, UUIDs, process ids and times. They differ from run to run. */
const VARIABLE = /[\da-f]{8,}(-[\da-f]{4,})*|\d{4,}/gi;
const HANDSHAKE = ["session", "sasl", "auth"];
const IDLE_MS = 300;
/** A client with a watch counts as waiting if it gets nothing for so long, or if it next gets an event. */
const WAIT_MS = 100;
const FAULTS_OF_WAIT: readonly FaultName[] = ["expire", "outage", "partition", "pause", "stranded-follower"];
/** The steps of a recovery, from the reconnect on. */
const RECOVERY_STEPS = 4;

/**
 * The points of a run without faults. `copies`: the first so many clients run the same command, and share their kinds.
 * `beyond` counts the points that come after their client's first `span` writes or reads, and are left out.
 */
export function pointsOf(
  { steps, end }: Recording,
  allowed: readonly FaultName[],
  copies: number,
  span: number,
): { readonly points: Point[]; readonly beyond: number } {
  const containers = new Set(steps.filter(({ op }) => op === "createContainer").map(({ path }) => withWildcards(path)));
  const shared = stepsBesideOtherSessions(steps);
  const points: Point[] = [];
  let beyond = 0;
  for (const [client, own] of byClient(steps)) {
    const who = Number(client.slice("client".length)) > copies ? `${client}, ` : "";
    let [writes, reads] = [0, 0];
    for (const [index, step] of own.entries()) {
      const [isWrite, isRead] = [WRITES.has(step.op), READS.has(step.op)];
      writes += Number(isWrite);
      reads += Number(isRead);
      const add = (type: Point["type"], kind: string, at?: Millis): void => {
        const faults = allowed.filter(
          (name) => fits(name, type, step, containers) && (name !== LAGGING || shared.has(step)),
        );
        if (faults.length === 0) return;
        const isRequest = at === undefined && (isWrite || isRead);
        if ((isRequest ? (isWrite ? writes : reads) : Math.max(writes, reads)) > span) beyond++;
        else points.push({ kind: who + kind, faults, step, index, type, ...(at !== undefined && { at }) });
      };
      add(isWrite ? "write" : step.op === ENTERS ? "entry" : "other", kindOf(step, true));
      // A service may do nothing but hold its session.
      const next = own[index + 1]?.at ?? end;
      if (step.op === "closeSession") continue;
      const within = (most: Millis): Millis => step.at + Math.min(Math.round((next - step.at) / 2), most);
      if (next - step.at >= IDLE_MS) add("idle", "idle", within(1000));
      if (step.isWatching && step.op !== ENTERS && (next - step.at >= WAIT_MS || own[index + 1]?.op === "event"))
        add("wait", `wait after ${kindOf(step, true)}`, within(WAIT_MS));
      if (step === steps[0]) add("start", "start");
    }
  }
  return { points, beyond };
}

/** A session sees its own writes, and all that precede its opening. So only one that is already open can miss a write. */
function stepsBesideOtherSessions(steps: readonly Step[]): Set<Step> {
  let open = 0;
  return new Set(steps.filter(({ op }) => (open += Number(op === "session") - Number(op === "closeSession")) > 1));
}

/** The writes whose node or parent is read so soon afterwards that a lag could hide them. A `multi` may write any node. */
export function writesReadSoon({ steps }: Recording): Set<Step> {
  const nextRead = new Map<string, Millis>();
  const writes = new Set<Step>();
  for (const step of steps.toReversed()) {
    const { op, path, at } = step;
    if (READS.has(op)) nextRead.set(path, at).set("", at);
    const paths = path === "" ? [""] : [path, path.slice(0, path.lastIndexOf("/")) || "/"];
    if (WRITES.has(op) && paths.some((one) => (nextRead.get(one) ?? Infinity) - at <= LAG_MAX)) writes.add(step);
  }
  return writes;
}

/** The replies that follow a reconnect. `nameOf`: the latest fault before a step, if it was placed. */
export function recoveryPointsOf({ steps }: Recording, nameOf: (step: Step) => FaultName | undefined): Point[] {
  const points: Point[] = [];
  for (const own of byClient(steps).values()) {
    let left = 0;
    for (const [index, step] of own.entries()) {
      const before = own[index - 1];
      if (before !== undefined && step.faults > before.faults)
        left = step.op === "session" && before.op !== "closeSession" ? RECOVERY_STEPS : 0;
      const name = left-- > 0 && step.op !== ENTERS && mayBeLost(step.op) ? nameOf(step) : undefined;
      if (name === undefined) continue;
      points.push({
        kind: `after ${name}, ${kindOf(step, false)}`,
        faults: ["lost-reply"],
        step,
        index,
        type: "other",
      });
    }
  }
  return points;
}

/**
 * The trigger for a point. It counts only the replies with the same path, so that retries and polling elsewhere do not
 * move it, and keeps only the part of the path that `another` run has too. `matches`: how many replies it counts.
 */
export function triggerOf(
  { step, at, type }: Point,
  { steps }: Recording,
  another: Recording,
): Omit<Planned, "fault"> & { readonly matches: number } {
  // A program may take any time to start, so the servers go down as its first packet reaches the proxy.
  if (type === "start") return { when: { says: "connect", nth: 1 }, matches: 1 };
  if (type === "idle" && step.owner !== COPY) return { when: { at: at! }, matches: 1 };
  const stable = stablePartOf(step, steps);
  const shared = another.steps.reduce((most, { says }) => Math.max(most, commonLength(stable, says)), 0);
  // Random names may begin alike by chance, so only whole names are kept.
  const kept = shared === stable.length ? shared : stable.slice(0, shared).lastIndexOf("/") + 1;
  const request = stable.slice(0, Math.max(kept, step.op.length + 1));
  // A command that first creates a node without its parent repeats that after each fault, which must not move the trigger.
  const isAlsoRefused = !step.isRefused && steps.some((one) => one.isRefused && one.says === request);
  const says = isAlsoRefused && request === `${step.op} ${step.path}:` ? `${request} ${DONE}` : request;
  const isEntry = step.op === ENTERS;
  const matching = steps.filter((one) => isCounted(one, says) && (isEntry || one.owner === step.owner));
  const nth = matching.indexOf(step) + 1;
  const when = isEntry ? { process: ANY, nth, logs: says } : { says, to: step.owner, nth };
  return { when, ...(at !== undefined && { delay: at - step.at }), matches: matching.length };
}

/** The trigger for the request whose reply is `step`. `reply` is the text of the trigger for that reply. */
export function requestTriggerOf(step: Step, reply: string, { steps }: Recording): Planned["when"] {
  const says = reply.replace(new RegExp(`:( ${DONE})?$`), "");
  const matching = steps.filter((one) => one.says.startsWith(says) && one.owner === step.owner);
  return { says, from: step.owner, nth: matching.indexOf(step) + 1 };
}

/** A copy's name in a path varies too, unless every copy gets such a reply. */
function stablePartOf({ says, owner }: Step, steps: readonly Step[]): string {
  const stable = says.slice(0, says.search(VARIABLE) >>> 0);
  const name = owner === COPY ? /client\d+/.exec(stable) : null;
  if (name === null) return stable;
  const copies = new Set(steps.flatMap((one) => (one.owner === COPY ? one.client : [])));
  const twins = Array.from(copies, (copy) => stable.replaceAll(name[0], copy));
  return twins.every((twin) => steps.some((one) => one.says.startsWith(twin))) ? stable : stable.slice(0, name.index);
}

export function shareNodes({ steps }: Recording, clients: readonly string[]): boolean {
  const users = new Map<string, string>();
  return steps.some(({ client, op, path }) => {
    // Curator reads the ensemble's configuration for itself.
    if (path === "" || op === ENTERS || path.startsWith("/zookeeper/")) return false;
    if (!clients.includes(client)) return false;
    if (!users.has(path)) users.set(path, client);
    return users.get(path) !== client;
  });
}

/** kazoo takes a reset during SASL for a wrong password and closes for good. That failure would hide every other one. */
function mayBeLost(op: string): boolean {
  return op !== "sasl";
}

function fits(name: FaultName, type: Point["type"], { op, path }: Step, containers: ReadonlySet<string>): boolean {
  if (name === "down-at-start" || type === "start") return name === "down-at-start" && type === "start";
  if (type === "wait") return FAULTS_OF_WAIT.includes(name);
  if (name === LAGGING) return type === "write" && op !== "closeSession";
  if (name === "crash" && (type === "entry" || type === "idle")) return false;
  if (name === "lost-reply") return type !== "entry" && type !== "idle" && mayBeLost(op);
  // Programs rightly give up if they cannot connect as they start.
  if (type !== "idle" && HANDSHAKE.includes(op)) return name === "latency";
  if (name !== "container-removal") return op !== "closeSession";
  if (type !== "write") return false;
  if (op === "closeSession") return containers.size > 0;
  return op === "delete" && containers.has(withWildcards(path.slice(0, path.lastIndexOf("/"))));
}

export function kindOf({ op, path }: Step, withPath: boolean): string {
  const what =
    op === ENTERS ? "entry to" : op === "event" ? "watch event" : `reply to ${op === "session" ? "connect" : op}`;
  return withPath && path !== "" ? `${what} ${printable(withWildcards(path))}` : what;
}

export function withWildcards(path: string): string {
  return path.replace(VARIABLE, "*").replace(/\d+/g, "*");
}

function byClient(steps: readonly Step[]): Map<string, Step[]> {
  const all = new Map<string, Step[]>();
  for (const step of steps) {
    if (!all.has(step.client)) all.set(step.client, []);
    all.get(step.client)!.push(step);
  }
  return all;
}

function commonLength(a: string, b: string): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return length;
}
