/** Generates a client's random steps: all request types and watches, and sessions that move, close or expire. */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import { memberLine } from "../ensemble/ensemble.ts";
import { pick } from "../base/random.ts";
import type { AclName, Act, CreateStep, ModeName, MultiStep, Step } from "../workload/steps.ts";
import { WATCHER_TYPES } from "../workload/steps.ts";

/** The mix of requests in one run. As in swarm testing, most runs leave most kinds out. */
export interface RequestMix {
  readonly directories: number;
  readonly names: number;
  readonly modes: readonly ModeName[];
  readonly acls: readonly AclName[];
  readonly versions: boolean;
  /** The kinds of request to pick from. A kind that is repeated is likelier. */
  readonly acts: readonly Kind[];
  readonly dataMax: number;
  /** The first directory has a quota. */
  readonly quota: boolean;
  /** Nodes have children of their own. */
  readonly deep: boolean;
}

export const REQUEST_KINDS = [
  "create",
  "setData",
  "delete",
  "setACL",
  "multi",
  "read",
  "watch",
  "otherRead",
  "sync",
  "addWatch",
  "removeWatch",
  "reconnect",
  "moveOn",
  "abandon",
  "visit",
  "emptied",
] as const;
/** Requests that depend on each other. Only dense runs have them. */
export const SEQUENCE_KINDS = [
  "replace",
  "family",
  "failedMulti",
  "readBack",
  "watchAndMove",
  "manyWatches",
  "login",
  "versions",
  "emptyValues",
] as const;
type Kind = (typeof REQUEST_KINDS)[number] | (typeof SEQUENCE_KINDS)[number] | "reconfig" | "wrongPassword";

/** `reconfigs`: the mix includes reconfig, which needs `skipAcl`, so all ACLs are open. */
export function drawRequestMix(prng: Prng, extendedTypes: boolean, reconfigs: boolean): RequestMix {
  const modes: ModeName[] = ["persistent", "persistent"];
  if (prng.chance(1, 2)) modes.push("ephemeral");
  if (prng.chance(1, 3)) modes.push("persistentSequential");
  if (prng.chance(1, 3)) modes.push("ephemeralSequential");
  if (prng.chance(1, 8)) modes.push("container", "container", "container");
  if (extendedTypes) modes.push("persistentWithTtl", "persistentSequentialWithTtl");
  const acts: Kind[] = ["create", "setData", "read"];
  for (const kind of REQUEST_KINDS) {
    if (!prng.chance(1, 3)) continue;
    for (let times = 1 + prng.below(4); times > 0; times--) acts.push(kind);
  }
  if (reconfigs) acts.push("reconfig", "reconfig");
  return {
    directories: 1 + prng.below(3),
    names: 1 + prng.below(4),
    modes,
    acls: prng.chance(1, 5) && !reconfigs ? ["open", "open", "read", "alice", "creator"] : ["open"],
    versions: prng.chance(1, 2),
    acts,
    dataMax: prng.chance(1, 8) ? 3000 : 40,
    quota: prng.chance(1, 10),
    deep: modes.includes("container") || acts.includes("emptied") || prng.chance(1, 8),
  };
}

/** `moments`: the times of the requests, in order. */
export function drawSteps(prng: Prng, mix: RequestMix, moments: readonly Millis[], servers: readonly string[]): Step[] {
  const steps: Step[] = [];
  if (mix.acls.length > 1 && prng.chance(1, 2))
    steps.push({ at: 0, op: "addAuth", user: pick(prng, ["alice", "bob"]) });
  if (mix.quota) {
    const path = "/zookeeper/quota/d0";
    const data = `count=-1,bytes=-1=;byteHardLimit=${500 + prng.below(2000)};countHardLimit=${2 + prng.below(6)}`;
    // One multi, because the usage is not updated while the limits node is missing.
    const ops = [path, `${path}/zookeeper_limits`, `${path}/zookeeper_stats`];
    steps.push({
      at: 0,
      op: "multi",
      ops: ops.map((node, i) => ({ op: "create", path: node, ...(i === 1 && { data }) })),
    });
  }
  for (let i = 0; i < mix.directories; i++) steps.push({ at: 0, op: "create", path: `/d${i}` });
  for (const at of moments) {
    const acts = KINDS[pick(prng, mix.acts)](prng, mix, servers);
    for (const act of "op" in acts ? [acts] : acts) steps.push({ ...act, at });
  }
  return steps;
}

type DrawAct = (prng: Prng, mix: RequestMix, servers: readonly string[]) => Act | readonly Act[];
const KINDS: Readonly<Record<Kind, DrawAct>> = {
  create: (prng, mix) => drawCreate(prng, mix),
  setData: (prng, mix) => drawSetData(prng, mix, somePath(prng, mix)),
  delete: (prng, mix) => ({ op: "delete", path: somePath(prng, mix), ...someVersion(prng, mix) }),
  setACL: (prng, mix) => ({ op: "setACL", path: somePath(prng, mix), acl: pick(prng, mix.acls) }),
  multi: (prng, mix) => ({
    op: "multi",
    ops: Array.from({ length: 1 + prng.below(4) }, () => drawPart(prng, mix)),
  }),
  read: (prng, mix) => {
    const op = pick(prng, ["getData", "exists", "getChildren2", "getChildren"] as const);
    return { op, path: readPath(prng, mix), ...(prng.chance(1, 3) && { watch: true }) };
  },
  watch: (prng, mix) => {
    const op = pick(prng, ["getData", "exists", "getChildren"] as const);
    return { op, path: somePath(prng, mix), watch: true };
  },
  otherRead: (prng, mix) => {
    const path = somePath(prng, mix);
    const roll = prng.below(4);
    if (roll === 0) return { op: "multiRead", paths: [path, somePath(prng, mix)], children: prng.chance(1, 2) };
    return { op: pick(prng, ["getACL", "getAllChildrenNumber", "getEphemerals"] as const), path };
  },
  sync: (prng, mix) => ({ op: "sync", path: somePath(prng, mix) }),
  addWatch: (prng, mix) => {
    const path = prng.chance(1, 4) ? "/" : somePath(prng, mix);
    return { op: "addWatch", path, ...(prng.chance(1, 2) && { recursive: true }) };
  },
  removeWatch: (prng, mix) => {
    const op = prng.chance(3, 4) ? "removeWatches" : "checkWatches";
    return { op, path: somePath(prng, mix), type: pick(prng, WATCHER_TYPES) };
  },
  reconnect: (prng, _mix, servers) => ({ op: "reconnect", ...(prng.chance(1, 2) && { to: pick(prng, servers) }) }),
  /** The client moves to another server while its last writes are in flight, and goes on writing. */
  moveOn: (prng, mix, servers) => [
    ...drawWrites(prng, mix),
    { op: "reconnect", to: pick(prng, servers) },
    ...drawWrites(prng, mix),
  ],
  abandon: (prng) => (prng.chance(1, 3) ? { op: "abandon" } : { op: "closeSession" }),
  /** Containers that have had a child, so the server deletes them soon unless they are used again. */
  emptied: (prng, mix) =>
    Array.from({ length: 1 + prng.below(4) }, () => somePath(prng, mix)).flatMap((path): Act[] => [
      { op: "create", path, mode: "container" },
      { op: "create", path: `${path}/x` },
      { op: "delete", path: `${path}/x` },
    ]),
  /** Servers join as voters or observers, change their role, or leave. */
  reconfig: (prng, _mix, servers) => {
    const ids = servers.map((_, i) => i + 1);
    const joining = ids.flatMap((id) => (prng.chance(1, 3) ? [memberLine(id, prng.chance(1, 2))] : []));
    const leaving = prng.chance(1, 2) ? ids.filter(() => prng.chance(1, 4)) : [];
    return { op: "reconfig", joining: joining.join(","), ...(leaving.length > 0 && { leaving: leaving.join(",") }) };
  },
  /** The shortest possible session. */
  visit: (prng, mix) => [{ op: "create", path: somePath(prng, mix), mode: "ephemeral" }, { op: "closeSession" }],
  /** A node is deleted and created again, perhaps with another mode, owner or ACL. */
  replace: (prng, mix) => {
    const create = drawCreate(prng, mix);
    return together(prng, [{ op: "delete", path: create.path }, create]);
  },
  /** A parent and its child come or go together. */
  family: (prng, mix) => {
    const path = `/d${prng.below(mix.directories)}/n${prng.below(mix.names)}`;
    const come: MultiStep[] = [
      { op: "create", path },
      { ...drawCreate(prng, mix), path: `${path}/x` },
    ];
    const go: MultiStep[] = [
      { op: "delete", path: `${path}/x` },
      { op: "delete", path },
    ];
    return together(prng, pick(prng, [come, go, [...go, ...come], [...come, ...go]]));
  },
  /** A multi fails at its end, and the next write needs the state from before it. */
  failedMulti: (prng, mix) => {
    const ops = Array.from({ length: 1 + prng.below(3) }, () => drawPart(prng, mix));
    return [
      { op: "multi", ops: [...ops, { op: "check", path: ops[0]!.path, version: 1000 }] },
      { op: "multi", ops: [pick(prng, ops)] },
    ];
  },
  /** Reads between the writes to one node. */
  readBack: (prng, mix) => {
    const path = somePath(prng, mix);
    return Array.from({ length: 1 + prng.below(3) }).flatMap((): Act[] => [
      prng.chance(1, 2) ? { op: "setData", path, data: someData(prng, mix) } : { ...drawCreate(prng, mix), path },
      { op: pick(prng, ["getData", "getChildren2"] as const), path, ...(prng.chance(1, 2) && { watch: true }) },
    ]);
  },
  /** The sync makes it likely that the watches are set before the client leaves. */
  watchAndMove: (prng, mix, servers) => [
    ...drawWatches(prng, () => somePath(prng, mix)),
    ...(mix.acls.includes("alice") ? UNREADABLE_CHANGE : []),
    { op: "sync", path: "/d0" },
    { op: "reconnect", to: pick(prng, servers) },
  ],
  /** Watches of several kinds on one path, of which some are removed again. */
  manyWatches: (prng, mix) => {
    const path = somePath(prng, mix);
    const removal: Act = { op: "removeWatches", path, type: pick(prng, WATCHER_TYPES) };
    return [...drawWatches(prng, () => path), ...(prng.chance(1, 2) ? [removal] : [])];
  },
  /** Each request that takes a version, with a likely one or one at a bound. */
  versions: (prng, mix) => {
    const at = { path: somePath(prng, mix), version: pick(prng, [0, 0, 1, 1, 2, -2, 2 ** 31 - 1, -(2 ** 31)]) };
    const acts: Act[] = [
      { op: "setACL", ...at, acl: pick(prng, mix.acls) },
      { op: "setData", ...at, data: 1 },
      { op: "multi", ops: [{ op: "check", ...at }] },
      { op: "delete", ...at },
    ];
    return [pick(prng, acts), pick(prng, acts)];
  },
  /** Null data, empty data, an empty multi, and the root. */
  emptyValues: (prng, mix) => {
    const path = prng.chance(1, 4) ? "/" : somePath(prng, mix);
    const write: Act = {
      op: pick(prng, ["create", "setData"] as const),
      path,
      ...(prng.chance(1, 3) && { data: 0 }),
    };
    return [prng.chance(1, 6) ? { op: "multi", ops: [] } : write, { op: "getData", path, watch: true }];
  },
  login: (prng) => [{ op: "addAuth", user: pick(prng, ["alice", "bob"]) }, { op: "whoAmI" }],
  wrongPassword: (prng, _mix, servers) => ({ op: "reconnect", to: pick(prng, servers), wrongPassword: true }),
};

/** Unless the client is alice, it gets no event. So it still has the watch when it reconnects. */
const UNREADABLE_CHANGE: readonly Act[] = [
  { op: "exists", path: "/d0/private", watch: true },
  { op: "create", path: "/d0/private", acl: "alice" },
];

/** One multi, or one request each. */
function together(prng: Prng, ops: readonly MultiStep[]): readonly Act[] {
  return prng.chance(1, 2) ? [{ op: "multi", ops }] : (ops as readonly Act[]);
}

function drawWatches(prng: Prng, drawPath: () => string): Act[] {
  return Array.from({ length: 2 + prng.below(3) }, (): Act => {
    const op = pick(prng, ["getData", "exists", "getChildren", "addWatch"] as const);
    const path = drawPath();
    return op === "addWatch" ? { op, path, ...(prng.chance(1, 2) && { recursive: true }) } : { op, path, watch: true };
  });
}

function drawWrites(prng: Prng, mix: RequestMix): Act[] {
  return Array.from({ length: 1 + prng.below(5) }, () => drawCreate(prng, mix));
}

function drawPart(prng: Prng, mix: RequestMix): MultiStep {
  const path = somePath(prng, mix);
  const roll = prng.below(10);
  if (roll < 4) return drawCreate(prng, mix);
  if (roll < 7) return drawSetData(prng, mix, path);
  return { op: roll < 9 ? "delete" : "check", path, ...someVersion(prng, mix) };
}

function drawSetData(prng: Prng, mix: RequestMix, path: string): MultiStep & { op: "setData" } {
  return { op: "setData", path, data: someData(prng, mix), ...someVersion(prng, mix) };
}

function drawCreate(prng: Prng, mix: RequestMix): CreateStep {
  const mode = pick(prng, mix.modes);
  const acl = pick(prng, mix.acls);
  return {
    op: "create",
    path: somePath(prng, mix),
    data: someData(prng, mix),
    ...(mode !== "persistent" && { mode }),
    ...(mode.endsWith("Ttl") && { ttl: 1 + prng.below(2000) }),
    ...(acl !== "open" && { acl }),
    ...(prng.chance(1, 4) && { stat: true }),
  };
}

/** Only reads may use the quota's usage node, which the servers write. */
function readPath(prng: Prng, mix: RequestMix): string {
  return mix.quota && prng.chance(1, 4) ? "/zookeeper/quota/d0/zookeeper_stats" : somePath(prng, mix);
}

function somePath(prng: Prng, { directories, names, deep }: RequestMix): string {
  const directory = `/d${prng.below(directories)}`;
  if (prng.chance(1, 4)) return directory;
  const node = `${directory}/n${prng.below(names)}`;
  return deep && prng.chance(1, 3) ? `${node}/x` : node;
}

function someVersion(prng: Prng, { versions }: RequestMix): { version?: number } {
  return versions && prng.chance(1, 3) ? { version: prng.below(3) } : {};
}

/** Mostly a few bytes; sometimes several disk sectors, so that a torn write can split the txn. */
function someData(prng: Prng, { dataMax }: RequestMix): number {
  return prng.below(prng.chance(1, 8) ? dataMax : 12);
}
