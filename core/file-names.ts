/** The rule for the names of an actor's files and directories. The simulated host and `startActor` both apply it. */
import { utf8Length } from "./jute/utf8.ts";

export type NameKind = "file" | "directory";

/** The limit of ext4, APFS and NTFS. */
const PART_BYTES_MAX = 255;
/** macOS allows 1,024 bytes for a path, which includes the actor's directory. */
const NAME_BYTES_MAX = 768;
/** Matches only valid names, if they are short. It saves the simulated servers the full check. */
const PLAIN = /^\w+(?:\/\w[\w.-]*)+$/;
const LONE_SURROGATE = /\p{Surrogate}/u;

/** Throws a RangeError if `name` could leave the actor's directory, is an alias of another name, or cannot be stored. */
export function checkName(kind: NameKind, name: string): void {
  if (typeof name !== "string") throw new TypeError(`A ${kind} name must be a string, not ${typeof name}.`);
  if (name.length <= PART_BYTES_MAX && PLAIN.test(name)) return;
  const problem = problemOf(kind, name);
  if (problem !== undefined) throw new RangeError(`The ${kind} name ${JSON.stringify(name)} is invalid: ${problem}.`);
}

/** The `detail` of an operation that would have made a file in the place of a directory, or the reverse. */
export function describeConflict(name: string): string {
  return `${name} cannot be both a file and a directory`;
}

function problemOf(kind: NameKind, name: string): string | undefined {
  const parts = name.replace(/^\//, "").split("/");
  if (name === "") return "it is empty";
  if (name === "/" && kind === "directory") return undefined;
  if (parts.includes("")) return "it has an empty part";
  if (parts.includes("..")) return 'it has ".." as a part';
  if (name.split("/").includes(".", 1)) return 'only its first part may be "."';
  if (name.includes("\\")) return 'it has a backslash, and parts are joined by "/"';
  if (name.includes("\0") || LONE_SURROGATE.test(name)) return "it has a NUL or a lone surrogate";
  if (name.startsWith(".vivarium.")) return 'the prefix ".vivarium." is reserved for the host';
  if (parts.some((part) => utf8Length(part) > PART_BYTES_MAX)) return `a part has more than ${PART_BYTES_MAX} bytes`;
  if (utf8Length(name) > NAME_BYTES_MAX) return `it has more than ${NAME_BYTES_MAX} bytes`;
  if (kind === "file" && !name.includes("/")) return `it needs a directory, as in ${JSON.stringify(`data/${name}`)}`;
  return undefined;
}
