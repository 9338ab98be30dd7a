/**
 * A client's workload as data: a list of steps, each with its earliest start time. Steps run in order and wait for a
 * connection. Paths, versions and modes are spelled as in ZooKeeper's shell, so that scenario files are easy to edit.
 */
import * as v from "valibot";
import type { Millis } from "../../core/actor.ts";
import { Code } from "../../core/protocol/codes.ts";
import type { Schema } from "../base/schema.ts";
import { atMost, chosenFrom, exactly, flag, instant, int32, millis, natural, oneOf, text } from "../base/schema.ts";
import type { Repeat } from "../base/repeat.ts";
import { repeatSchema } from "../base/repeat.ts";

export const CREATE_MODES = [
  "persistent",
  "ephemeral",
  "persistentSequential",
  "ephemeralSequential",
  "container",
  "persistentWithTtl",
  "persistentSequentialWithTtl",
] as const;
export type ModeName = (typeof CREATE_MODES)[number];
/** Named ACLs: all permissions for anyone, read for anyone, all for alice, all for the node's creator. */
export const ACL_NAMES = ["open", "read", "alice", "creator"] as const;
export type AclName = (typeof ACL_NAMES)[number];
export const WATCHER_TYPES = ["children", "data", "any", "persistent", "persistentRecursive"] as const;

/** The rows of misbehaviours.ts. */
export const MISBEHAVIOUR_NAMES = [
  "crowd",
  "badHandshake",
  "futureZxid",
  "unknownSession",
  "abortedHandshake",
  "word",
  "unreadWord",
  "failedAuth",
  "failedSasl",
  "unknownType",
  "shortHeader",
  "negativeLength",
  "oversized",
  "truncatedRequests",
  "halfRequest",
  "unreadReplies",
  "manyWatches",
] as const;
export type MisbehaviourName = (typeof MISBEHAVIOUR_NAMES)[number];

/** Text, or the length of a generated value. Absent: null. */
export type StepData = string | number;

export interface CreateStep {
  readonly op: "create";
  readonly path: string;
  readonly data?: StepData;
  /** Absent: persistent. */
  readonly mode?: ModeName;
  /** In milliseconds; only for modes with a TTL. */
  readonly ttl?: Millis;
  /** Absent: open. */
  readonly acl?: AclName;
  /** Ask for the Stat as well (create2). */
  readonly stat?: boolean;
}
export interface DeleteStep {
  readonly op: "delete" | "check";
  readonly path: string;
  /** Absent: any. */
  readonly version?: number;
}
export interface SetDataStep {
  readonly op: "setData";
  readonly path: string;
  readonly data?: StepData;
  readonly version?: number;
}
/** An operation in a multi. `check` is valid only there. */
export type MultiStep = CreateStep | DeleteStep | SetDataStep;

export type Request =
  | CreateStep
  | (DeleteStep & { readonly op: "delete" })
  | SetDataStep
  | { readonly op: "setACL"; readonly path: string; readonly acl: AclName; readonly version?: number }
  | { readonly op: "multi"; readonly ops: readonly MultiStep[] }
  /** Reads the children of each path if `children` is set, and otherwise its data. */
  | { readonly op: "multiRead"; readonly paths: readonly string[]; readonly children?: boolean }
  | {
      readonly op: "getData" | "exists" | "getChildren" | "getChildren2";
      readonly path: string;
      readonly watch?: boolean;
    }
  | { readonly op: "getACL" | "getAllChildrenNumber" | "getEphemerals" | "sync"; readonly path: string }
  | { readonly op: "addWatch"; readonly path: string; readonly recursive?: boolean }
  | {
      readonly op: "removeWatches" | "checkWatches";
      readonly path: string;
      readonly type: (typeof WATCHER_TYPES)[number];
      /** With the client library: removes only the oldest of the listeners. */
      readonly oldest?: boolean;
    }
  | { readonly op: "reconfig"; readonly joining?: string; readonly leaving?: string }
  | { readonly op: "whoAmI" }
  /** Authenticates as `user` on this connection and the session's later ones. */
  | { readonly op: "addAuth"; readonly user: string }
  | { readonly op: "closeSession" };

/** Does something wrong or odd on a new connection to the client's server, without waiting for the outcome. */
export interface MisbehaveStep {
  readonly op: "misbehave";
  readonly how: MisbehaviourName;
  /** Chooses the details, such as the requests before it and where a packet is cut. Default 0. */
  readonly variant?: number;
  /** Does it on the connection of its own session instead, and waits until the server has closed that. */
  readonly own?: boolean;
}

/** What a client does in a {@link Step}: a request, a change of connection or session, or an admin command. */
export type Act =
  | Request
  /**
   * Closes its connection without waiting for replies, and resumes the session on another (at `to`, if given).
   * With `wrongPassword`, its first attempt must be refused. With `oldPassword`, its first attempt has the password that
   * the session had before its present one, if any.
   */
  | { readonly op: "reconnect"; readonly to?: string; readonly wrongPassword?: boolean; readonly oldPassword?: boolean }
  /** Drops its session as a crashed process would, and opens a new one. The old session must expire. */
  | { readonly op: "abandon" }
  | MisbehaveStep
  /** Through its server's AdminServer, without waiting: takes a backup, or restores the latest (else an empty tree). */
  | { readonly op: "backup" }
  | { readonly op: "restore" };

/**
 * How the checkers treat each op. A `write` becomes a txn. A `read` is compared with the model at its reply's zxid, and must
 * not be stale. A `watch` op changes or queries the connection's watches. The reply to a `session` op does not depend on
 * the tree. An `action` is not a request.
 */
const OP_CLASSES = {
  create: "write",
  delete: "write",
  setData: "write",
  setACL: "write",
  multi: "write",
  reconfig: "write",
  closeSession: "write",
  multiRead: "read",
  getData: "read",
  exists: "read",
  getChildren: "read",
  getChildren2: "read",
  getACL: "read",
  getAllChildrenNumber: "read",
  getEphemerals: "read",
  addWatch: "watch",
  removeWatches: "watch",
  checkWatches: "watch",
  sync: "session",
  whoAmI: "session",
  addAuth: "session",
  reconnect: "action",
  abandon: "action",
  misbehave: "action",
  backup: "action",
  restore: "action",
} as const;
type OpClass = "write" | "read" | "watch" | "session" | "action";
type OpOf<Class> = { [Op in Act["op"]]: (typeof OP_CLASSES)[Op] extends Class ? Op : never }[Act["op"]];

export function hasClass<Class extends OpClass>(act: Act, name: Class): act is Act & { readonly op: OpOf<Class> } {
  return (OP_CLASSES satisfies Record<Act["op"], OpClass>)[act.op] === name;
}

export function isRequest(act: Act): act is Request {
  return !hasClass(act, "action");
}

/** Fields of a successful reply. Those that are left out may be anything. */
export interface ExpectedReply {
  readonly path?: string;
  readonly data?: string | null;
  readonly version?: number;
  /** In any order. */
  readonly children?: readonly string[];
}
/**
 * "OK", the name of an error such as "NONODE", "CONNECTIONLOSS" for no reply, or the fields of the reply. After an
 * expiry, a step that expects "SESSIONEXPIRED" gets that error, and any other step uses a new session.
 */
export type ExpectedResult = string | ExpectedReply;

/** An action of a client. Steps run in order, no earlier than `at`, and wait for a connection. */
export type Step = Act & {
  /** Milliseconds since the start of the run. */
  readonly at: Millis;
  /** The expected result of a request, or a list of allowed ones. Any other result fails the run. */
  readonly expect?: ExpectedResult | readonly ExpectedResult[];
  /** The request must have its reply at most this long after `at`. A wait for a connection counts. */
  readonly within?: Millis;
  /** The request must have no reply for this long after `at`, as in an outage. */
  readonly notWithin?: Millis;
  /** Repeats the step. The repetitions run between the client's later steps, in order of time. */
  readonly repeat?: Repeat;
};

const version = v.exactOptional(int32);
/** Above any realistic jute.maxbuffer. */
const DATA_MAX = 2 ** 24;
const data = v.exactOptional(
  v.union([text, atMost(natural, DATA_MAX)], `expected text or a number of bytes, ${DATA_MAX} at most`),
);
const path = v.pipe(text, v.startsWith("/", 'expected a path, which begins with "/"'));
const CREATE = {
  op: v.literal("create"),
  path,
  data,
  mode: v.exactOptional(oneOf(CREATE_MODES)),
  ttl: v.exactOptional(millis),
  acl: v.exactOptional(oneOf(ACL_NAMES)),
  stat: v.exactOptional(flag),
};
const SET_DATA = { op: v.literal("setData"), path, data, version };
const multiOp = v.variant("op", [
  exactly(CREATE),
  exactly(SET_DATA),
  exactly({ op: oneOf(["delete", "check"]), path, version }),
]);

const STEPS = {
  create: CREATE,
  delete: { path, version },
  setData: SET_DATA,
  setACL: { path, acl: oneOf(ACL_NAMES), version },
  multi: { ops: v.array(multiOp) },
  multiRead: { paths: v.array(path), children: v.exactOptional(flag) },
  getData: { path, watch: v.exactOptional(flag) },
  exists: { path, watch: v.exactOptional(flag) },
  getChildren: { path, watch: v.exactOptional(flag) },
  getChildren2: { path, watch: v.exactOptional(flag) },
  getACL: { path },
  getAllChildrenNumber: { path },
  getEphemerals: { path },
  sync: { path },
  addWatch: { path, recursive: v.exactOptional(flag) },
  removeWatches: { path, type: oneOf(WATCHER_TYPES), oldest: v.exactOptional(flag) },
  checkWatches: { path, type: oneOf(WATCHER_TYPES) },
  reconfig: { joining: v.exactOptional(text), leaving: v.exactOptional(text) },
  whoAmI: {},
  addAuth: { user: text },
  closeSession: {},
  reconnect: { to: v.exactOptional(text), wrongPassword: v.exactOptional(flag), oldPassword: v.exactOptional(flag) },
  abandon: {},
  misbehave: { how: oneOf(MISBEHAVIOUR_NAMES), variant: v.exactOptional(natural), own: v.exactOptional(flag) },
  backup: {},
  restore: {},
} satisfies Record<Act["op"], v.ObjectEntries>;
const STEP_NAMES = Object.keys(STEPS) as readonly Act["op"][];

const STATUS = oneOf(Object.keys(Code));
const children = v.exactOptional(v.array(text, "expected a list of names"));
const REPLIES: Partial<Record<Act["op"], v.ObjectEntries>> = {
  create: { path: v.exactOptional(path) },
  setData: { version },
  exists: { version },
  getData: { data: v.exactOptional(v.nullable(text)), version },
  getChildren: { children },
  getChildren2: { children },
};

function expectEntry(op: Act["op"]): v.ObjectEntries {
  if (!isRequest({ op } as Act)) return {};
  const reply = REPLIES[op] && exactly(REPLIES[op]);
  const result = chosenFrom<unknown>(reply ? [STATUS, reply] : [STATUS], (input) =>
    reply && typeof input === "object" ? reply : STATUS,
  );
  const several = v.pipe(v.array(result), v.minLength(1, "expected one result or more"));
  return {
    expect: v.exactOptional(chosenFrom([result, several], (input) => (Array.isArray(input) ? several : result))),
    within: v.exactOptional(millis),
    notWithin: v.exactOptional(millis),
  };
}

export const STEP_SCHEMAS: ReadonlyMap<string, Schema<Step>> = new Map(
  Object.entries(STEPS).map(([op, entries]) => [
    op,
    exactly({
      ...(entries as v.ObjectEntries),
      at: instant,
      op: v.literal(op),
      ...expectEntry(op as Act["op"]),
      repeat: v.exactOptional(repeatSchema),
    }) as unknown as Schema<Step>,
  ]),
);
const NO_STEP = v.looseObject({ op: oneOf(STEP_NAMES) }) as unknown as Schema<Step>;
export const stepSchema: Schema<Step> = chosenFrom([...STEP_SCHEMAS.values()], (input) => {
  const op = typeof input === "object" && input !== null && "op" in input ? String(input.op) : "";
  return STEP_SCHEMAS.get(op) ?? NO_STEP;
});

const READS = {
  getData: "reads",
  exists: "calls exists on",
  getChildren: "reads the children of",
  getChildren2: "reads the children of",
  getACL: "reads the ACL of",
  getAllChildrenNumber: "counts the nodes below",
  getEphemerals: "asks for its ephemeral nodes below",
  sync: "syncs",
} as const;

/** For example `creates /a (ephemeral)`. `values`: the formatted data that each of its operations writes. */
export function formatAct(act: Act | MultiStep, values: readonly (string | undefined)[] = []): string {
  const data = (word: string): string => (values[0] === undefined ? "" : ` ${word} ${values[0]}`);
  switch (act.op) {
    case "create": {
      const { path, mode = "persistent", acl = "open" } = act;
      const more = [...(mode === "persistent" ? [] : [mode]), ...(acl === "open" ? [] : [`acl ${acl}`])];
      return `creates ${path}${data("with")}${more.length === 0 ? "" : ` (${more.join(", ")})`}`;
    }
    case "delete":
    case "setData":
    case "check":
    case "setACL": {
      const verb = { delete: "deletes", setData: "sets", check: "checks", setACL: "sets the ACL of" }[act.op];
      return `${verb} ${act.path}${data("to")}${act.version === undefined ? "" : ` if it has version ${act.version}`}`;
    }
    case "multi":
      return `runs multi [${act.ops.map((op, i) => formatAct(op, [values[i]])).join("; ")}]`;
    case "multiRead":
      return `runs multiRead on ${act.children === true ? "the children of " : ""}${act.paths.join(", ")}`;
    case "getData":
    case "exists":
    case "getChildren":
    case "getChildren2":
    case "getACL":
    case "getAllChildrenNumber":
    case "getEphemerals":
    case "sync": {
      const watch = "watch" in act && act.watch === true ? " with a watch" : "";
      return `${READS[act.op]} ${act.path}${watch}`;
    }
    case "addWatch":
      return `watches ${act.path} ${act.recursive === true ? "and all below it" : "persistently"}`;
    case "removeWatches":
      return `removes its ${act.oldest === true ? "oldest listener" : "watches"} on ${act.path} (${act.type})`;
    case "checkWatches":
      return `checks its watches on ${act.path} (${act.type})`;
    case "reconfig":
      return `reconfigures: joining ${act.joining || "none"}, leaving ${act.leaving || "none"}`;
    case "addAuth":
      return `authenticates as ${act.user}`;
    case "closeSession":
      return "closes its session";
    case "reconnect": {
      const first = act.wrongPassword === true ? "a wrong" : act.oldPassword === true ? "its old" : undefined;
      return `leaves its server${act.to === undefined ? "" : ` for ${act.to}`}${first ? `, and first sends ${first} password` : ""}`;
    }
    case "abandon":
      return "abandons its session and opens a new one";
    case "misbehave":
      return `misbehaves (${act.how}) on ${act.own === true ? "its own" : "another"} connection`;
    case "backup":
      return "takes a backup";
    case "restore":
      return "restores the latest backup";
    case "whoAmI":
      return "calls whoAmI";
  }
}

export interface Watch {
  readonly kind: "data" | "exists" | "child" | "persistent" | "persistent recursive";
  readonly path: string;
}
