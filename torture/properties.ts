/** The properties that the tests of client bugs check, each with its wording in reports and its stable id. */
import type { Violation } from "../testing/base/violation.ts";

const WORDING = new Map<string, string>();

/** `id` is the value of `violation.property` and `mode.breaks`. Programs compare it, so it never changes. */
function property(wording: string, id: string): string {
  WORDING.set(id, wording);
  return id;
}

export const WATCH_FIRES: string = property("a watch fires after a reconnect", "ann hears of the change");
export const CACHE_CONVERGES: string = property(
  "the cache converges to the tree",
  "ann's cache has what the servers have",
);
export const EXPIRY_IS_REPORTED: string = property(
  "session expiry is reported within two timeouts",
  "ann is told within two session timeouts that hers is over",
);
export const EPHEMERAL_SURVIVES: string = property("an ephemeral node survives a reconnect", "ann's node is there");
export const REGISTERED: string = property("a live service is registered", "ann is found");
export const REGISTERED_ONCE: string = property("a service is registered exactly once", "ann is found once");
export const WRITES_ARE_FENCED: string = property(
  "a deposed holder cannot overwrite its successor's data",
  "ann overwrites what her successor wrote",
);
export const ADDS_ONCE: string = property("each increment is applied exactly once", "what is added counts once");
export const READS_OWN_WRITES: string = property(
  "a new session reads the writes of the previous one",
  "ann reads nothing older than before",
);
export const READ_IS_CURRENT: string = property(
  "a read sees every write committed before it",
  "ann reads what was written before",
);
export const FOLLOWS_DNS: string = property(
  "the client reconnects to a server's new address",
  "ann finds the new server",
);
export const RETRIES_ARE_BOUNDED: string = property(
  "retries do not multiply requests",
  "ann asks as often as she needs to",
);
export const BARRIER_WAITS: string = property(
  "the barrier opens only when all members have arrived",
  "nobody begins before all are there",
);
export const LEADER_IS_ELECTED: string = property("eventually exactly one candidate leads", "somebody leads");
export const DELIVERED_ONCE: string = property("each element is taken exactly once", "everything is taken once");
export const NO_HERD: string = property("a release wakes at most two waiters on average", "a release wakes few");

/** The violation as reports show it. */
export function reworded(violation: Violation): Violation {
  const wording = WORDING.get(violation.property);
  return wording === undefined ? violation : { ...violation, property: `"${wording}" is violated` };
}
