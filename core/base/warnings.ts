/** Process warnings about a caller's mistakes that must not throw, because earlier releases accepted them. */
import { nearest } from "./nearest.ts";
import { describeUnknown } from "./unknown-name.ts";

/** Absent in a browser. Every entry point warns, and `vivarium/sim` has no host that could pass this in. */
declare const process: { emitWarning?(message: string, options: object): void } | undefined;

/** The `name` of every warning, for `process.on("warning")` and `--disable-warning`. */
export const WARNING_NAME = "VivariumWarning";

/** Bounds the memory, and the output of a program that passes its data as options. */
const WARNINGS_MAX = 200;
const warned: Set<string> = new Set();

/** Emits one warning per `key` and process. `marks` are for the testing kit, and Node ignores them. */
export function warnOnce(message: string, key: string = message, marks?: object): void {
  if (warned.has(key) || warned.size >= WARNINGS_MAX) return;
  warned.add(key);
  if (typeof process !== "undefined") process.emitWarning?.(message, { type: WARNING_NAME, ...marks });
}

/** The names of the options `T`. The compiler checks that none is missing. */
export type OptionNames<T> = Readonly<Record<keyof T, true>>;

/** Other libraries' names for an option, in lower case. */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  tls: ["ssl", "secure", "usessl", "usetls", "ssloptions", "ca", "cert", "key", "pfx", "rejectunauthorized"],
  recursive: ["makepath", "mkdirp", "parents", "createparents", "creatingparentsifneeded"],
  sessionTimeout: ["timeout"],
  signal: ["timeout", "timeoutms", "deadline"],
  mode: ["flags"],
  buffers: ["data_as_buffer"],
  retry: ["retries"],
  logger: ["log", "debug_level"],
};

/** Warns once of each option that `subject` does not know. One whose value is undefined sets nothing, and is skipped. */
export function warnOfUnknownOptions<T extends object>(
  subject: string,
  options: T | undefined,
  known: OptionNames<NoInfer<T>>,
): void {
  if (options === undefined || options === null) return;
  if (typeof options === "object" && "aborted" in options)
    return warnOfMisplaced(subject, "a signal", ", such as { signal }");
  if (isEventFor(subject, options)) return;
  if (typeof options !== "object") return warnOfMisplaced(subject, `a ${typeof options}`);
  const tag = (options as { readonly [Symbol.toStringTag]?: string })[Symbol.toStringTag];
  if (tag === "Set" || tag === "Map" || tag === "Promise") return warnOfMisplaced(subject, `a ${tag}`);
  if (Array.isArray(options) && options.length > 0)
    return warnOfMisplaced(
      subject,
      "an array",
      "acl" in known ? ", such as { acl }: without it, every client has full access" : "",
    );
  for (const name of Object.keys(options)) {
    if (Object.hasOwn(known, name) || Reflect.get(options, name) === undefined) continue;
    const key = `${subject} ${name}`;
    if (warned.has(key) || warned.size >= WARNINGS_MAX) continue;
    warnOnce(`${subject} ignores the unknown option "${name}". ${adviceOn(name, options, Object.keys(known))}`, key);
  }
}

/** For a `subject` that checks the names of its options itself: warns only of a primitive, a function or an array. */
export function warnOfMisplacedOptions(subject: string, options: unknown): void {
  if (typeof options !== "object" || Array.isArray(options)) warnOfUnknownOptions(subject, options as object, {});
}

/** Warns once of a name that `subject` does not know. */
export function warnOfUnknownName(subject: string, kind: string, name: string, known: readonly string[]): void {
  if (known.includes(name)) return;
  const key = `${subject} ${kind} ${name}`;
  if (!warned.has(key)) warnOnce(`${subject}: ${describeUnknown(kind, name, known)}`, key);
}

function warnOfMisplaced(subject: string, what: string, example = ""): void {
  warnOnce(`${subject} ignores ${what} in place of its options. Pass an object${example}.`);
}

/** `close` and `release` are often listeners, and then get a signal's name, an error or an event: anything but a plain object. */
export function isEventFor(subject: string, options: unknown): boolean {
  if (!subject.endsWith("close") && !subject.endsWith("release")) return false;
  // Object.prototype of any realm.
  const prototype: unknown = Object.getPrototypeOf(options);
  return prototype !== null && Object.getPrototypeOf(prototype) !== null;
}

/** Those of `options` that another function knows, so that it does not warn of the rest. */
export function knownOptions<T extends object, Name extends PropertyKey>(
  options: T,
  known: Readonly<Record<Name, true>>,
): Pick<T, Name & keyof T> {
  return Object.fromEntries(Object.entries(options).filter(([name]) => Object.hasOwn(known, name))) as T;
}

function adviceOn(name: string, options: object, known: readonly string[]): string {
  const lower = known.map((each) => each.toLowerCase());
  const [near] = nearest(name.toLowerCase(), lower);
  const synonym = Object.keys(SYNONYMS).find(
    (each) => known.includes(each) && SYNONYMS[each]!.includes(name.toLowerCase()),
  );
  const meant = synonym ?? known[lower.indexOf(near ?? "")];
  if (meant === undefined) return `Its options are ${known.join(", ")}.`;
  if (meant === "signal" && synonym !== undefined) return "For a time limit, pass { signal: AbortSignal.timeout(ms) }.";
  const isPlain = meant === "tls" && !(Reflect.get(options, "tls") as unknown);
  return `Did you mean "${meant}"?${isPlain ? " The connection is not encrypted." : ""}`;
}
