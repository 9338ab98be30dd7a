/** What a scenario can expect of the leader and of a client's watch events. run/expectations.ts checks it. */
import * as v from "valibot";
import type { Millis } from "../../core/actor.ts";
import type { Schema } from "../base/schema.ts";
import { exactly, instant, oneOf, text } from "../base/schema.ts";

/** Holds at `at`, or all the time from `at` to `until`. A leader counts while a quorum serves in its epoch. */
export interface LeaderExpectation {
  /** Milliseconds since the start of the run. */
  readonly at: Millis;
  /** Default: `at`. */
  readonly until?: Millis;
  /** `same`: the leader at `at` stays the leader, without an election. It needs `until`. */
  readonly leader: "exists" | "none" | "same";
}

/** A watch event. */
export interface ExpectedEvent {
  /** As in Java's `EventType`. */
  readonly type: "NodeCreated" | "NodeDeleted" | "NodeDataChanged" | "NodeChildrenChanged";
  /** The node's full path. */
  readonly path: string;
}

/** The watch events that a client receives from `at` to `until`. */
export interface EventExpectation {
  /** Default 0. */
  readonly at?: Millis;
  /** Default: until the faults have healed and all clients have finished. */
  readonly until?: Millis;
  /** It receives exactly these, in this order. */
  readonly gets?: readonly ExpectedEvent[];
  /** It receives none of these, although replies show that each change took place. */
  readonly misses?: readonly ExpectedEvent[];
}

const until = v.exactOptional(instant);
const events = v.array(
  exactly({
    type: oneOf(["NodeCreated", "NodeDeleted", "NodeDataChanged", "NodeChildrenChanged"]),
    path: v.pipe(text, v.startsWith("/", 'expected a path, which begins with "/"')),
  }),
  "expected a list of events",
);

export const leaderExpectationsSchema: Schema<readonly LeaderExpectation[]> = v.array(
  exactly({ at: instant, until, leader: oneOf(["exists", "none", "same"]) }),
  'expected a list, like [{ "at": 900, "leader": "none" }]',
);
export const eventExpectationsSchema: Schema<readonly EventExpectation[]> = v.array(
  exactly({ at: v.exactOptional(instant), until, gets: v.exactOptional(events), misses: v.exactOptional(events) }),
  'expected a list, like [{ "gets": [{ "type": "NodeCreated", "path": "/a" }] }]',
);
