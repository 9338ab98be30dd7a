/** Classifies decoded packets, to choose where to inject faults. Requests that servers treat alike are one kind. */
import { FIRST_WORDS } from "../faults/when.ts";

const SPECIAL = ["createSession", "closeSession", "reconfig", "multi", "sync", "setWatches2", "auth"];
const SESSION_WORDS = ["connect", "session", "event"];
const PACKETS_WITH_OP = ["PROPOSAL", "INFORM", "REQUEST"];
const WRITE = /^(create|delete|set)/;

/** `says` is the packet as a line of text. Undefined if no fault trigger can match that line. */
export function messageKind(says: string, isBetweenServers: boolean): string | undefined {
  const end = says.search(/[ :,]/);
  const first = end < 0 ? says : says.slice(0, end);
  if (!FIRST_WORDS.has(first)) return undefined;
  if (isBetweenServers) {
    if (!PACKETS_WITH_OP.includes(first)) return first;
    // A zxid is two words.
    const op = says.split(/[ :,]/, 4)[first === "REQUEST" ? 1 : 3]!;
    return SPECIAL.includes(op) ? `${first} ${op}` : first;
  }
  if (SESSION_WORDS.includes(first) || SPECIAL.includes(first)) return first;
  return WRITE.test(first) ? "write" : "read";
}
