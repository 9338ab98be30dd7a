/** Schedule files: everything that decides a chaos run, except the command. */
import { statSync } from "node:fs";
import * as v from "valibot";
import type { Millis } from "../../core/actor.ts";
import type { Planned } from "../control/records.ts";
import { FAULTS_MAX, plannedSchema } from "../control/records.ts";
import { readJsonText } from "../../net/system/large-file.ts";
import { parseJson } from "../../sim/base/json.ts";
import type { Schema } from "../../sim/base/schema.ts";
import { atMost, exactly, flag, natural, oneOf, plain, read } from "../../sim/base/schema.ts";
import { Refusal } from "./refusal.ts";

export const TARGETS = ["apache", "vivarium"] as const;

export interface Settings {
  readonly seed: number;
  readonly servers: number;
  readonly clients: number;
  /** Granted to every session, whatever it asks for. */
  readonly sessionTimeout: Millis;
  /** How long after a pause a client is not counted as being inside a critical section. */
  readonly grace: Millis;
  /** Seconds after which a run counts as hung. */
  readonly timeout: number;
  /** Seconds for which the commands run as services. Absent: until they finish. */
  readonly duration?: number;
  /** How often the servers remove empty containers. Absent: every minute, as in Apache. */
  readonly containerCheck?: Millis;
  /** Whose guarantees the servers give. */
  readonly target: (typeof TARGETS)[number];
  /** The servers are Apache ZooKeeper's. Their target is "apache". */
  readonly apache?: boolean;
}
export type NumericSetting = Exclude<keyof Settings, "apache" | "target">;
export interface Schedule extends Settings {
  readonly faults: readonly Planned[];
}

export const CLIENTS_MAX = 32;
export const DEFAULTS: Settings = {
  seed: 1,
  servers: 3,
  clients: 1,
  sessionTimeout: 2000,
  grace: 1000,
  timeout: 60,
  target: "apache",
};
export const RANGES: Readonly<Record<NumericSetting, readonly [number, number]>> = {
  seed: [0, Number.MAX_SAFE_INTEGER],
  servers: [1, 7],
  clients: [1, CLIENTS_MAX],
  sessionTimeout: [500, 600_000],
  grace: [0, 600_000],
  timeout: [1, 86_400],
  duration: [1, 86_400],
  containerCheck: [1, 600_000],
};
const VERSION = 1;
const FILE_BYTES_MAX = 1024 * 1024;

function inRange(name: NumericSetting): Schema<number> {
  const [min, max] = RANGES[name];
  return v.pipe(atMost(natural, max), v.minValue(min, `expected ${min} or more`));
}
function setting(name: Exclude<NumericSetting, "duration" | "containerCheck">): Schema<number> {
  return v.optional(inRange(name), DEFAULTS[name]);
}

const FILE = exactly({
  version: v.optional(v.literal(VERSION, `this release reads version ${VERSION}`)),
  seed: setting("seed"),
  servers: setting("servers"),
  clients: setting("clients"),
  sessionTimeout: setting("sessionTimeout"),
  grace: setting("grace"),
  timeout: setting("timeout"),
  duration: v.exactOptional(inRange("duration")),
  containerCheck: v.exactOptional(inRange("containerCheck")),
  target: v.exactOptional(oneOf(TARGETS)),
  apache: v.exactOptional(flag),
  faults: v.pipe(
    v.array(v.unknown(), "expected a list"),
    v.maxLength(FAULTS_MAX, `expected ${FAULTS_MAX} faults at most`),
  ),
});

/** Every release has written these keys to the schedule of a failure. */
const SAVED_KEYS = ["version", "seed", "servers", "clients", "sessionTimeout", "grace", "timeout"];

export interface ScheduleFile {
  readonly schedule: Schedule;
  /** `chaos` has saved it with a failure, so its faults were generated, and not written by a user. */
  readonly isSaved: boolean;
}

export function numbered(prefix: "server" | "client", length: number): string[] {
  return Array.from({ length }, (_, i) => `${prefix}${i + 1}`);
}

/** `given` overrides the file's settings. `others`: the number of additional commands. Throws a {@link Refusal}. */
export function readSchedule(file: string, given: Partial<Settings>, others: number = 0): ScheduleFile {
  const refuse = (complaint: string): Error => new Refusal(`schedule ${file}: ${complaint}`);
  let input: unknown;
  try {
    const stat = statSync(file, { throwIfNoEntry: false });
    if (stat === undefined) throw new Error("no such file");
    if (!stat.isFile()) throw new Error("not a regular file");
    if (stat.size > FILE_BYTES_MAX) throw new Error(`larger than ${FILE_BYTES_MAX} bytes`);
    input = parseJson(readJsonText(file));
  } catch (error) {
    throw refuse(`${error instanceof SyntaxError ? "not JSON: " : ""}${(error as Error).message}`);
  }
  const { version: _version, ...stored } = read(FILE, Array.isArray(input) ? { faults: input } : input, refuse);
  if (stored.apache && stored.target === "vivarium")
    throw refuse('"apache" runs Apache\'s servers, which cannot have the target "vivarium"; remove one of the two');
  const { apache = false, ...merged } = { ...stored, ...given };
  const isApache = apache && given.target !== "vivarium";
  // Schedules from before there were targets ran with Vivarium's guarantees.
  const settings: Settings = isApache ? { ...merged, target: "apache", apache } : { target: "vivarium", ...merged };
  const clients = numbered("client", settings.clients + others);
  const planned = plannedSchema({
    servers: numbered("server", settings.servers),
    clients,
    processes: clients,
    apache: settings.apache,
  });
  return {
    schedule: { ...settings, ...read(v.object({ faults: v.array(planned) }), stored, refuse) },
    isSaved: SAVED_KEYS.every((key) => key in (input as object)),
  };
}

export function formatSchedule({ faults, ...settings }: Schedule): string {
  const head = Object.entries({ version: VERSION, ...settings }).map(
    ([key, value]) => `  "${key}": ${JSON.stringify(value)},\n`,
  );
  const lines = faults.map((one) => `\n    ${JSON.stringify(one, plain)}`);
  return `{\n${head.join("")}  "faults": [${lines.join(",")}\n  ]\n}\n`;
}
