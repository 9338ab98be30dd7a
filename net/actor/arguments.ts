/** The arguments of `startActor`, and their checks. */
import { inspect } from "node:util";
import { NO_FACTS } from "../../core/actor.ts";
import type { Actor, Facts, Port } from "../../core/actor.ts";
import { describeUnknown } from "../../core/base/unknown-name.ts";

/** Options of {@link startActor}. */
export interface ActorOptions {
  /** Holds the actor's files, under their names. It is created and locked. Without it, a disk operation throws. */
  readonly directory?: string | undefined;
  /** The TCP port of each listener, such as `{ client: 7000 }`. 0 takes a free one. By default nothing listens. */
  readonly ports?: { readonly [Name in Exclude<Port, "secureClient">]?: number | undefined } | undefined;
  /** The address to listen on. Default: `127.0.0.1`. Connections are neither encrypted nor authenticated. */
  readonly host?: string | undefined;
  /** Receives the calls of `cx.facts` and the host's log lines. Any method may be missing. By default they are dropped. */
  readonly facts?: Partial<Facts> | undefined;
}

export const PLAIN_PORTS = ["client", "quorum", "election", "admin"] as const;
const OPTIONS: readonly (keyof ActorOptions)[] = ["directory", "ports", "host", "facts"];
const METHODS: readonly (keyof Actor)[] = [
  "onStarted",
  "onAccepted",
  "onConnected",
  "onReceived",
  "onDrained",
  "onClosed",
  "onDiskDone",
  "onDeadline",
  "onStopRequested",
  "deadline",
];
const TCP_PORT_MAX = 65_535;

export function checkActor(actor: Actor): void {
  if (typeof actor !== "object" || actor === null) refuseValue("The actor", "an object", actor);
  const missing = METHODS.filter((name) => typeof actor[name] !== "function");
  if (missing.length > 0) refuse(`The actor lacks these methods: ${missing.join(", ")}.`);
}

export function checkOptions(options: ActorOptions): void {
  if (!isRecord(options)) refuseValue("The options", "an object", options);
  checkKeys("option", options, OPTIONS);
  const { directory, ports = {}, host, facts = {} } = options;
  checkText("directory", directory);
  checkText("host", host);
  checkPorts(ports);
  checkFacts(facts);
  const listens = PLAIN_PORTS.some((name) => ports[name] !== undefined);
  if (host !== undefined && !listens) refuse('"host" is the address to listen on, so it needs "ports".');
}

function checkText(name: string, value: unknown): void {
  if (value === undefined) return;
  if (typeof value !== "string" || value === "") refuseValue(`"${name}"`, "a string that is not empty", value);
}

function checkPorts(ports: NonNullable<ActorOptions["ports"]>): void {
  if (!isRecord(ports)) refuseValue('"ports"', "an object such as { client: 7000 }", ports);
  if ("secureClient" in ports) refuse('The port "secureClient" needs TLS, which this host does not have.');
  checkKeys("port", ports, PLAIN_PORTS);
  for (const [name, port = 0] of Object.entries(ports)) {
    const isValid = Number.isInteger(port) && port >= 0 && port <= TCP_PORT_MAX;
    if (!isValid) refuseValue(`"ports.${name}"`, `an integer from 0 to ${TCP_PORT_MAX}`, port);
  }
}

/** Fields that are no functions are the listener's own state. */
function checkFacts(facts: Partial<Facts>): void {
  if (!isRecord(facts)) refuseValue('"facts"', "an object such as { log: console.log }", facts);
  const known = Object.keys(NO_FACTS);
  for (const [name, value] of Object.entries(facts)) {
    const isMethod = typeof value === "function";
    if (isMethod && !known.includes(name)) refuse(describeUnknown("fact", name, known));
    if (!isMethod && value !== undefined && known.includes(name)) refuseValue(`"facts.${name}"`, "a function", value);
  }
}

function checkKeys(kind: string, record: object, known: readonly string[]): void {
  const unknown = Object.keys(record).find((name) => !known.includes(name));
  if (unknown !== undefined) refuse(describeUnknown(kind, unknown, known));
}

/** False for an array, a Map or a promise, whose contents would be ignored. */
function isRecord(value: unknown): boolean {
  return Object.prototype.toString.call(value) === "[object Object]";
}

function refuseValue(subject: string, expected: string, value: unknown): never {
  refuse(`${subject} must be ${expected}, not ${inspect(value, { depth: 0, breakLength: Infinity })}.`);
}

function refuse(problem: string): never {
  throw new TypeError(`startActor: ${problem}`);
}
