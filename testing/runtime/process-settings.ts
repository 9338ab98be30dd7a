/** Keeps a simulated process from changing the real one, which runs the other processes and the test runner. */
import { readFileSync } from "node:fs";
import util from "node:util";
import { refuse } from "./escapes.ts";
import type { Callback } from "./patch.ts";
import { wrapIfPresent } from "./patch.ts";
import type { ProcessActor } from "./process-actor.ts";

/** The properties of `process` to which each simulated process may assign a value of its own. */
export const OWN_PROPERTIES: ReadonlySet<PropertyKey> = new Set([
  "title",
  "debugPort",
  "noDeprecation",
  "throwDeprecation",
  "traceDeprecation",
]);
/** The id that a user or group gets if it is given by name: that of `nobody`. */
const NAMED_ID = 65_534;
const CAPTURE = Symbol("capture callback");

const settings = new WeakMap<ProcessActor, Map<PropertyKey, unknown>>();

export function settingsOf(actor: ProcessActor): Map<PropertyKey, unknown> {
  if (!settings.has(actor)) settings.set(actor, new Map());
  return settings.get(actor)!;
}

export function installProcessSettings(): void {
  for (const name of ["execve", "addUncaughtExceptionCaptureCallback", "_debugProcess", "_debugEnd"])
    wrapIfPresent(process, name, (actor) => refuse(actor, `process.${name}`));
  inProcesses("loadEnvFile", (_actor, _real, [file = ".env"]) => {
    for (const [key, value] of Object.entries(util.parseEnv(readFileSync(file as string, "utf8"))))
      process.env[key] ??= value;
  });
  installIds();
  installCapture();
  undoAtEnd("chdir", () => process.cwd());
  undoAtEnd("umask", (real) => real());
  undoAtEnd("setSourceMapsEnabled", () => process.sourceMapsEnabled);
}

/** The test's body acts for the real process. */
function inProcesses(name: string, simulated: (actor: ProcessActor, real: Callback, args: unknown[]) => unknown): void {
  wrapIfPresent(process, name, (actor, real, args) =>
    actor.variables === undefined ? real(...args) : simulated(actor, real, args),
  );
}

/** A real process cannot take back the privileges that it has dropped, so the ids are only recorded. */
function installIds(): void {
  const idOf = (given: unknown): unknown =>
    Array.isArray(given) ? given.map(idOf) : typeof given === "string" ? NAMED_ID : given;
  for (const id of ["uid", "gid", "euid", "egid", "groups"]) {
    inProcesses(`set${id}`, (actor, _real, [given]) => {
      settingsOf(actor).set(id, idOf(given));
      if (id === "uid" || id === "gid") settingsOf(actor).set(`e${id}`, idOf(given));
    });
    inProcesses(`get${id}`, (actor, real) => settingsOf(actor).get(id) ?? real());
  }
  inProcesses("initgroups", (actor, _real, [, group]) => void settingsOf(actor).set("groups", [idOf(group)]));
}

/** The real callback would take the uncaught errors of all processes. */
function installCapture(): void {
  inProcesses("setUncaughtExceptionCaptureCallback", (actor, _real, [callback]) => {
    const earlier = settingsOf(actor).get(CAPTURE);
    if (earlier) actor.events.off("uncaughtException", earlier as Callback);
    if (callback !== null) actor.events.on("uncaughtException", callback as Callback);
    settingsOf(actor).set(CAPTURE, callback);
  });
  inProcesses("hasUncaughtExceptionCaptureCallback", (actor) => Boolean(settingsOf(actor).get(CAPTURE)));
}

/** For a setting that must be real to have its effect. It is restored when the last process that changed it has ended. */
function undoAtEnd(name: string, read: (real: Callback) => unknown): void {
  const users = new Set<ProcessActor>();
  let original: unknown;
  inProcesses(name, (actor, real, args) => {
    if (args.length === 0) return real();
    // A process that has ended gets no further cleanup.
    if (!actor.alive) return undefined;
    if (users.size === 0) original = read(real);
    const result = real(...args);
    users.add(actor);
    actor.cleanups.set(users, () => void (users.delete(actor) && users.size === 0 && real(original)));
    return result;
  });
}

/** Stand-ins for the functions of the real IPC channel, which leads to the test runner. By the function that they replace. */
export function channelStandIns(real: NodeJS.Process): ReadonlyMap<unknown, Callback> {
  const send: Callback = (...args) => {
    const sent = args.at(-1);
    if (typeof sent === "function") process.nextTick(sent, null);
    return true;
  };
  const standIns = new Map<unknown, Callback>([
    [Reflect.get(real, "send"), send],
    [Reflect.get(real, "disconnect"), () => {}],
  ]);
  standIns.delete(undefined);
  return standIns;
}
