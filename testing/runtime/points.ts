/** The points that a process passes, where a fault can be placed: its calls, exchanges, file operations and logged lines. */

/**
 * `request`: a ZooKeeper request is on its way. `written`, `read`, `event`: a reply or watch event arrives. `idle`: the client
 * pings. `send`: the process is about to write to another one. `arrival`: the answer arrives. `step`: it is about to
 * use a file, or logs a line. `truncated`: `writeFile` has emptied its file.
 */
export type PointType = "request" | "written" | "read" | "event" | "idle" | "send" | "arrival" | "step" | "truncated";

export interface Passed {
  readonly type: PointType;
  /** "reply to create /lock". */
  readonly text: string;
  /** The host at the other end. */
  readonly peer?: string;
}

/** Returns true if a fault that strikes there loses the data that has just arrived. */
export type PointListener = (passed: Passed) => boolean;

const TEXT_MAX = 120;
const IDS = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|(?<![a-z])(?=[a-f]*\d)[\da-f]{8,}(?![a-z])|\d+/gi;

/** Without ids and numbers, so that all calls of one line of code are one kind. */
export function kindOfText(text: string): string {
  return text
    .slice(0, 2 * TEXT_MAX)
    .replace(IDS, "*")
    .slice(0, TEXT_MAX);
}
