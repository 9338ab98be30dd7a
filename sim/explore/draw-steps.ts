/** What clients do, drawn: every request of the protocol, sessions that move, end and are forgotten, watches of every kind. */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import { memberLine } from "../run/ensemble.ts";
import { pick } from "../faults/fault-kind.ts";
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
export function drawTaste(dice: Prng, extendedTypes: boolean, reconfigs: boolean): Taste {
  const rarely = (of: number): boolean => dice.chance(1, of);
  const modes: ModeName[] = ["persistent", "persistent"];
  if (rarely(2)) modes.push("ephemeral");
  if (rarely(3)) modes.push("persistentSequential");
  if (rarely(3)) modes.push("ephemeralSequential");
  if (rarely(8)) modes.push("container", "container", "container");
  if (extendedTypes) modes.push("persistentWithTtl", "persistentSequentialWithTtl");
  const acts: Kind[] = ["create", "setData", "read"];
  for (const kind of REQUEST_KINDS) {
    if (!dice.chance(1, 3)) continue;
    for (let times = 1 + dice.below(4); times > 0; times--) acts.push(kind);
  }
  if (reconfigs) acts.push("reconfig", "reconfig");
  return {
    directories: 1 + dice.below(3),
    names: 1 + dice.below(4),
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
export function drawSteps(dice: Prng, taste: Taste, moments: readonly Millis[], servers: readonly string[]): Step[] {
  const steps: Step[] = [];
  if (taste.acls.length > 1 && dice.chance(1, 2))
    steps.push({ at: 0, op: "addAuth", user: pick(dice, ["alice", "bob"]) });
  if (taste.quota) {
    const path = "/zookeeper/quota/d0";
    const data = `count=-1,bytes=-1=;byteHardLimit=${500 + dice.below(2000)};countHardLimit=${2 + dice.below(6)}`;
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
    const acts = KINDS[pick(dice, taste.acts)](dice, taste, servers);
    for (const act of "op" in acts ? [acts] : acts) steps.push({ ...act, at });
  }
  return steps;
}

const KINDS: Readonly<Record<Kind, (dice: Prng, taste: Taste, servers: readonly string[]) => Act | readonly Act[]>> = {
  create: (dice, taste) => drawCreate(dice, taste),
  setData: (dice, taste) => ({
    op: "setData",
    path: somePath(dice, taste),
    data: someData(dice, taste),
    ...someVersion(dice, taste),
  }),
  delete: (dice, taste) => ({ op: "delete", path: somePath(dice, taste), ...someVersion(dice, taste) }),
  setACL: (dice, taste) => ({ op: "setACL", path: somePath(dice, taste), acl: pick(dice, taste.acls) }),
  multi: (dice, taste) => ({
    op: "multi",
    ops: Array.from({ length: 1 + dice.below(4) }, () => drawPart(dice, taste)),
  }),
  read: (dice, taste) => {
    const op = pick(dice, ["getData", "exists", "getChildren2", "getChildren"] as const);
    return { op, path: readPath(dice, taste), ...(dice.chance(1, 3) && { watch: true }) };
  },
  watch: (dice, taste) => {
    const op = pick(dice, ["getData", "exists", "getChildren"] as const);
    return { op, path: somePath(dice, taste), watch: true };
  },
  otherRead: (dice, taste) => {
    const path = somePath(dice, taste);
    const roll = dice.below(4);
    if (roll === 0) return { op: "multiRead", paths: [path, somePath(dice, taste)], children: dice.chance(1, 2) };
    return { op: pick(dice, ["getACL", "getAllChildrenNumber", "getEphemerals"] as const), path };
  },
  sync: (dice, taste) => ({ op: "sync", path: somePath(dice, taste) }),
  addWatch: (dice, taste) => {
    const path = dice.chance(1, 4) ? "/" : somePath(dice, taste);
    return { op: "addWatch", path, ...(dice.chance(1, 2) && { recursive: true }) };
  },
  removeWatch: (dice, taste) => {
    const op = dice.chance(3, 4) ? "removeWatches" : "checkWatches";
    return { op, path: somePath(dice, taste), type: pick(dice, WATCHER_TYPES) };
  },
  reconnect: (dice, _taste, servers) => ({ op: "reconnect", ...(dice.chance(1, 2) && { to: pick(dice, servers) }) }),
  /** What it asked for last is still on its way, and it goes on asking elsewhere. */
  moveOn: (dice, taste, servers) => [
    ...drawWrites(dice, taste),
    { op: "reconnect", to: pick(dice, servers) },
    ...drawWrites(dice, taste),
  ],
  abandon: (dice) => (dice.chance(1, 3) ? { op: "abandon" } : { op: "closeSession" }),
  /** Containers that were used: they go before long, unless somebody uses them again. */
  emptied: (dice, taste) =>
    Array.from({ length: 1 + dice.below(4) }, () => somePath(dice, taste)).flatMap((path): Act[] => [
      { op: "create", path, mode: "container" },
      { op: "create", path: `${path}/x` },
      { op: "delete", path: `${path}/x` },
    ]),
  /** Some servers have a vote from now on, or have none; others are members no longer, until they are again. */
  reconfig: (dice, _taste, servers) => {
    const ids = servers.map((_, i) => i + 1);
    const joining = ids.flatMap((id) => (dice.chance(1, 3) ? [memberLine(id, dice.chance(1, 2))] : []));
    const leaving = dice.chance(1, 2) ? ids.filter(() => dice.chance(1, 4)) : [];
    return { op: "reconfig", joining: joining.join(","), ...(leaving.length > 0 && { leaving: leaving.join(",") }) };
  },
  /** A session as short as can be. */
  visit: (dice, taste) => [{ op: "create", path: somePath(dice, taste), mode: "ephemeral" }, { op: "closeSession" }],
};

function drawWrites(dice: Prng, taste: Taste): Act[] {
  return Array.from({ length: 1 + dice.below(5) }, () => drawCreate(dice, taste));
}

function drawPart(dice: Prng, taste: Taste): MultiStep {
  const path = somePath(dice, taste);
  const roll = dice.below(10);
  if (roll < 4) return drawCreate(dice, taste);
  if (roll < 7) return { op: "setData", path, data: someData(dice, taste), ...someVersion(dice, taste) };
  return { op: roll < 9 ? "delete" : "check", path, ...someVersion(dice, taste) };
}

function drawCreate(dice: Prng, taste: Taste): CreateStep {
  const mode = pick(dice, taste.modes);
  const acl = pick(dice, taste.acls);
  return {
    op: "create",
    path: somePath(dice, taste),
    data: someData(dice, taste),
    ...(mode !== "persistent" && { mode }),
    ...(mode.endsWith("Ttl") && { ttl: 1 + dice.below(2000) }),
    ...(acl !== "open" && { acl }),
    ...(dice.chance(1, 4) && { stat: true }),
  };
}

/** Where servers write usage, nobody else should. */
function readPath(dice: Prng, taste: Taste): string {
  return taste.quota && dice.chance(1, 4) ? "/zookeeper/quota/d0/zookeeper_stats" : somePath(dice, taste);
}

function somePath(dice: Prng, { directories, names, deep }: Taste): string {
  const directory = `/d${dice.below(directories)}`;
  if (dice.chance(1, 4)) return directory;
  const node = `${directory}/n${dice.below(names)}`;
  return deep && dice.chance(1, 3) ? `${node}/x` : node;
}

function someVersion(dice: Prng, { versions }: Taste): { version?: number } {
  return versions && dice.chance(1, 3) ? { version: dice.below(3) } : {};
}

/** Mostly a few bytes; now and then enough for several sectors of a disk, so that a torn write can tear it. */
function someData(dice: Prng, { dataMax }: Taste): number {
  return dice.below(dice.chance(1, 8) ? dataMax : 12);
}
