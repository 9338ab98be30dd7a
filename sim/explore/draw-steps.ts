/** What clients do, drawn: every request of the protocol, sessions that move, end and are forgotten, watches of every kind. */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import { memberLine } from "../ensemble/ensemble.ts";
import { pick } from "../base/random.ts";
import type { AclName, Act, CreateStep, ModeName, MultiStep, Step } from "../workload/steps.ts";
import { WATCHER_TYPES } from "../workload/steps.ts";

/** What a run's clients like to do. Swarm: most runs leave most kinds out. */
export interface Taste {
  readonly directories: number;
  readonly names: number;
  readonly modes: readonly ModeName[];
  readonly acls: readonly AclName[];
  readonly versions: boolean;
  /** Kinds of act, as often as they are liked. */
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
type Kind = (typeof REQUEST_KINDS)[number] | "reconfig";

/** `reconfigs`: servers may get a vote, or lose it; then nobody is kept from anything. */
export function drawTaste(prng: Prng, extendedTypes: boolean, reconfigs: boolean): Taste {
  const rarely = (of: number): boolean => prng.chance(1, of);
  const modes: ModeName[] = ["persistent", "persistent"];
  if (rarely(2)) modes.push("ephemeral");
  if (rarely(3)) modes.push("persistentSequential");
  if (rarely(3)) modes.push("ephemeralSequential");
  if (rarely(8)) modes.push("container", "container", "container");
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
    acls: rarely(5) && !reconfigs ? ["open", "open", "read", "alice", "creator"] : ["open"],
    versions: rarely(2),
    acts,
    dataMax: rarely(8) ? 3000 : 40,
    quota: rarely(10),
    deep: modes.includes("container") || acts.includes("emptied") || rarely(8),
  };
}

/** `moments`: when, in order. */
export function drawSteps(prng: Prng, taste: Taste, moments: readonly Millis[], servers: readonly string[]): Step[] {
  const steps: Step[] = [];
  if (taste.acls.length > 1 && prng.chance(1, 2))
    steps.push({ at: 0, op: "addAuth", user: pick(prng, ["alice", "bob"]) });
  if (taste.quota) {
    const path = "/zookeeper/quota/d0";
    const data = `count=-1,bytes=-1=;byteHardLimit=${500 + prng.below(2000)};countHardLimit=${2 + prng.below(6)}`;
    // At once: usage that is counted without its limits stays as it was then.
    const ops = [path, `${path}/zookeeper_limits`, `${path}/zookeeper_stats`];
    steps.push({
      at: 0,
      op: "multi",
      ops: ops.map((node, i) => ({ op: "create", path: node, ...(i === 1 && { data }) })),
    });
  }
  for (let i = 0; i < taste.directories; i++) steps.push({ at: 0, op: "create", path: `/d${i}` });
  for (const at of moments) {
    const acts = KINDS[pick(prng, taste.acts)](prng, taste, servers);
    for (const act of "op" in acts ? [acts] : acts) steps.push({ ...act, at });
  }
  return steps;
}

const KINDS: Readonly<Record<Kind, (prng: Prng, taste: Taste, servers: readonly string[]) => Act | readonly Act[]>> = {
  create: (prng, taste) => drawCreate(prng, taste),
  setData: (prng, taste) => ({
    op: "setData",
    path: somePath(prng, taste),
    data: someData(prng, taste),
    ...someVersion(prng, taste),
  }),
  delete: (prng, taste) => ({ op: "delete", path: somePath(prng, taste), ...someVersion(prng, taste) }),
  setACL: (prng, taste) => ({ op: "setACL", path: somePath(prng, taste), acl: pick(prng, taste.acls) }),
  multi: (prng, taste) => ({
    op: "multi",
    ops: Array.from({ length: 1 + prng.below(4) }, () => drawPart(prng, taste)),
  }),
  read: (prng, taste) => {
    const op = pick(prng, ["getData", "exists", "getChildren2", "getChildren"] as const);
    return { op, path: readPath(prng, taste), ...(prng.chance(1, 3) && { watch: true }) };
  },
  watch: (prng, taste) => {
    const op = pick(prng, ["getData", "exists", "getChildren"] as const);
    return { op, path: somePath(prng, taste), watch: true };
  },
  otherRead: (prng, taste) => {
    const path = somePath(prng, taste);
    const roll = prng.below(4);
    if (roll === 0) return { op: "multiRead", paths: [path, somePath(prng, taste)], children: prng.chance(1, 2) };
    return { op: pick(prng, ["getACL", "getAllChildrenNumber", "getEphemerals"] as const), path };
  },
  sync: (prng, taste) => ({ op: "sync", path: somePath(prng, taste) }),
  addWatch: (prng, taste) => {
    const path = prng.chance(1, 4) ? "/" : somePath(prng, taste);
    return { op: "addWatch", path, ...(prng.chance(1, 2) && { recursive: true }) };
  },
  removeWatch: (prng, taste) => {
    const op = prng.chance(3, 4) ? "removeWatches" : "checkWatches";
    return { op, path: somePath(prng, taste), type: pick(prng, WATCHER_TYPES) };
  },
  reconnect: (prng, _taste, servers) => ({ op: "reconnect", ...(prng.chance(1, 2) && { to: pick(prng, servers) }) }),
  /** What it asked for last is still on its way, and it goes on asking elsewhere. */
  moveOn: (prng, taste, servers) => [
    ...drawWrites(prng, taste),
    { op: "reconnect", to: pick(prng, servers) },
    ...drawWrites(prng, taste),
  ],
  abandon: (prng) => (prng.chance(1, 3) ? { op: "abandon" } : { op: "closeSession" }),
  /** Containers that were used: they go before long, unless somebody uses them again. */
  emptied: (prng, taste) =>
    Array.from({ length: 1 + prng.below(4) }, () => somePath(prng, taste)).flatMap((path): Act[] => [
      { op: "create", path, mode: "container" },
      { op: "create", path: `${path}/x` },
      { op: "delete", path: `${path}/x` },
    ]),
  /** Some servers have a vote from now on, or have none; others are members no longer, until they are again. */
  reconfig: (prng, _taste, servers) => {
    const ids = servers.map((_, i) => i + 1);
    const joining = ids.flatMap((id) => (prng.chance(1, 3) ? [memberLine(id, prng.chance(1, 2))] : []));
    const leaving = prng.chance(1, 2) ? ids.filter(() => prng.chance(1, 4)) : [];
    return { op: "reconfig", joining: joining.join(","), ...(leaving.length > 0 && { leaving: leaving.join(",") }) };
  },
  /** A session as short as can be. */
  visit: (prng, taste) => [{ op: "create", path: somePath(prng, taste), mode: "ephemeral" }, { op: "closeSession" }],
};

function drawWrites(prng: Prng, taste: Taste): Act[] {
  return Array.from({ length: 1 + prng.below(5) }, () => drawCreate(prng, taste));
}

function drawPart(prng: Prng, taste: Taste): MultiStep {
  const path = somePath(prng, taste);
  const roll = prng.below(10);
  if (roll < 4) return drawCreate(prng, taste);
  if (roll < 7) return { op: "setData", path, data: someData(prng, taste), ...someVersion(prng, taste) };
  return { op: roll < 9 ? "delete" : "check", path, ...someVersion(prng, taste) };
}

function drawCreate(prng: Prng, taste: Taste): CreateStep {
  const mode = pick(prng, taste.modes);
  const acl = pick(prng, taste.acls);
  return {
    op: "create",
    path: somePath(prng, taste),
    data: someData(prng, taste),
    ...(mode !== "persistent" && { mode }),
    ...(mode.endsWith("Ttl") && { ttl: 1 + prng.below(2000) }),
    ...(acl !== "open" && { acl }),
    ...(prng.chance(1, 4) && { stat: true }),
  };
}

/** Where servers write usage, nobody else should. */
function readPath(prng: Prng, taste: Taste): string {
  return taste.quota && prng.chance(1, 4) ? "/zookeeper/quota/d0/zookeeper_stats" : somePath(prng, taste);
}

function somePath(prng: Prng, { directories, names, deep }: Taste): string {
  const directory = `/d${prng.below(directories)}`;
  if (prng.chance(1, 4)) return directory;
  const node = `${directory}/n${prng.below(names)}`;
  return deep && prng.chance(1, 3) ? `${node}/x` : node;
}

function someVersion(prng: Prng, { versions }: Taste): { version?: number } {
  return versions && prng.chance(1, 3) ? { version: prng.below(3) } : {};
}

/** Mostly a few bytes; now and then enough for several sectors of a disk, so that a torn write can tear it. */
function someData(prng: Prng, { dataMax }: Taste): number {
  return prng.below(prng.chance(1, 8) ? dataMax : 12);
}
