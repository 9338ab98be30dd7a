/** Checks the names of a caller's options. An ignored `acls` or `ssl` would drop a protection, so they are refused. */
import { nearest } from "./nearest.ts";
import { warnOnce } from "./warnings.ts";

/** The names of the options `T`. The compiler checks that none is missing. */
export type OptionNames<T> = Readonly<Record<keyof T, true>>;

type OptionalKey<T> = { [Key in keyof T]-?: object extends Pick<T, Key> ? Key : never }[keyof T];

/** The keys of `defaults`, and the `optional` ones that it may lack. */
export function namesOf<T extends object>(defaults: T, optional: Record<OptionalKey<T>, true>): OptionNames<T> {
  return Object.fromEntries(Object.keys({ ...defaults, ...optional }).map((name) => [name, true])) as OptionNames<T>;
}

/** Other libraries' names for an option, in lower case. */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  tls: ["ssl", "secure", "usessl", "usetls", "ssloptions", "ca", "cert", "key", "pfx", "rejectunauthorized"],
  recursive: ["makepath", "mkdirp", "parents", "createparents", "creatingparentsifneeded"],
  sessionTimeout: ["timeout"],
  signal: ["timeout", "timeoutms", "deadline"],
  mode: ["flags", "ephemeral", "sequence", "sequential"],
  version: ["expectedversion", "ifversion"],
  buffers: ["data_as_buffer"],
  retry: ["retries"],
  logger: ["log", "debug_level"],
};

/**
 * Throws for an unknown key of a plain object, and for an array in place of options. A class instance has fields of its
 * own, and a callback is passed an index or an event, so any other value gets only a warning.
 */
export function requireKnownOptions<T extends object>(
  subject: string,
  options: T | undefined,
  known: OptionNames<NoInfer<T>>,
  refuse: (problem: string) => Error = TypeError,
): void {
  if (Array.isArray(options) && options.length > 0)
    throw refuse(`${subject} takes an object of options${"acl" in known ? ", such as { acl }" : ""}, not an array.`);
  if (!isPlainObject(options)) return warnOfUnknownOptions(subject, options, known);
  for (const name of Object.keys(options))
    if (isUnknown(name, options, known)) throw refuse(`${subject} has no option "${name}". ${adviceOn(name, known)}`);
}

/** Warns once of each key that `subject` does not know, or of a value that holds no options. */
export function warnOfUnknownOptions<T extends object>(
  subject: string,
  options: T | undefined,
  known: OptionNames<NoInfer<T>>,
): void {
  if (options === undefined || options === null) return;
  const misplaced = describeMisplaced(options);
  if (misplaced !== undefined) {
    const example = misplaced === "a signal" ? ", such as { signal }" : "";
    return warnOnce(`${subject} ignores ${misplaced} in place of its options. Pass an object${example}.`);
  }
  for (const name of Object.keys(options)) {
    if (!isUnknown(name, options, known)) continue;
    warnOnce(`${subject} ignores the unknown option "${name}". ${adviceOn(name, known)}`);
  }
}

/** A plain copy with the options that another function knows, and with those whose keys are symbols. */
export function knownOptions<T extends object, Name extends PropertyKey>(
  options: T,
  known: Readonly<Record<Name, true>>,
): Pick<T, Name & keyof T> {
  const copy = { ...options };
  for (const name of Object.keys(copy)) if (!Object.hasOwn(known, name)) Reflect.deleteProperty(copy, name);
  return copy;
}

/** Whether `value` is an object literal of any realm, or has no prototype. */
export function isPlainObject(value: unknown): value is object {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** A key whose value is undefined sets nothing, so it may have any name. */
function isUnknown(name: string, options: object, known: object): boolean {
  return !Object.hasOwn(known, name) && Reflect.get(options, name) !== undefined;
}

function describeMisplaced(options: object): string | undefined {
  if (typeof options !== "object") return `a ${typeof options}`;
  if ("aborted" in options) return "a signal";
  const tag = (options as { readonly [Symbol.toStringTag]?: string })[Symbol.toStringTag];
  if (tag === "Set" || tag === "Map" || tag === "Promise") return `a ${tag}`;
  return Array.isArray(options) && options.length > 0 ? "an array" : undefined;
}

function adviceOn(name: string, names: object): string {
  const known = Object.keys(names);
  const lower = known.map((each) => each.toLowerCase());
  const [near] = nearest(name.toLowerCase(), lower);
  const synonym = Object.keys(SYNONYMS).find(
    (each) => known.includes(each) && SYNONYMS[each]!.includes(name.toLowerCase()),
  );
  if (synonym === "signal") return "For a time limit, pass { signal: AbortSignal.timeout(ms) }.";
  if (synonym === "mode") return 'Pass a mode, such as { mode: "ephemeral_sequential" }.';
  const meant = synonym ?? known[lower.indexOf(near ?? "")];
  if (meant !== undefined) return `Did you mean "${meant}"?`;
  return `${known.length === 1 ? "Its only option is" : "Its options are"} ${known.join(", ")}.`;
}
