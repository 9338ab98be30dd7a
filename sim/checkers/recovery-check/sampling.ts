/**
 * Chooses the disk operations after which recovery is tried, and the crashes. A seed selects kinds of operation, not
 * single ones, so a failure is still sampled while its scenario shrinks.
 */
import type { Prng } from "../../../core/base/prng.ts";
import { DefaultMap } from "../../base/default-map.ts";
import { pick } from "../../base/random.ts";
import type { DiskRequest } from "../../world/disk/disk.ts";
import type { Survival } from "../../world/disk/file-image.ts";

/** What the server is doing. `rewriting`: TRUNC, SNAP, a restore or a repair. */
export type Activity = "first start" | "start" | "rewriting" | "running";

export interface Crash {
  /** Undefined for a kill. */
  readonly power: Survival | undefined;
  /** A second crash: a power loss in the middle of the recovery, or just after it. */
  readonly again?: "during" | "after";
  readonly losesFile?: boolean;
}

const CRASHES: readonly Crash[] = [
  { power: undefined },
  { power: undefined, again: "during" },
  { power: undefined, again: "after" },
  { power: undefined, losesFile: true },
  { power: "nothing" },
  { power: "nothing" },
  { power: "prefix" },
  { power: "prefix", again: "during" },
  { power: "sectors" },
  { power: "mixed" },
];
/** A kind is selected in one of so many seeds. Every run has the common ones. */
const ONE_IN: Readonly<Record<Activity | "rare", number>> = {
  "first start": 150,
  start: 12,
  rewriting: 5,
  running: 16,
  rare: 3,
};
/** The first occurrences of a selected kind are all sampled, and the nth one after them with this chance in n. */
const ALWAYS = 3;

interface Kind {
  readonly crash: Crash | undefined;
  readonly prng: Prng;
  count: number;
}

export class Sampling {
  readonly #prng: Prng;
  readonly #rarity: number;
  readonly #kinds = new Map<string, Kind>();
  /** File names without their numbers. */
  readonly #classes = new DefaultMap((name: string) => name.replace(/[.-][0-9a-f]+(?=$|[./-])/g, ""));

  /** `rarity`: each kind is selected in so many times fewer seeds. */
  constructor(prng: Prng, rarity: number = 1) {
    this.#prng = prng;
    this.#rarity = rarity;
  }

  /** The crash to try after this operation, if any, and the randomness for it. */
  sample(activity: Activity, { verb, name }: DiskRequest): { readonly crash: Crash; readonly prng: Prng } | undefined {
    if (verb === "readAt" || verb === "list" || verb === "reserve" || verb === "inspect") return undefined;
    const file = this.#classes.of(name);
    if (verb === "append" && !file.endsWith("/log")) return undefined;
    const key = `${activity} ${verb} ${file}`;
    let kind = this.#kinds.get(key);
    if (kind === undefined) {
      const prng = this.#prng.fork(key);
      const changesHistory =
        /\/(log|snapshot)(\.gz|\.snappy)?$/.test(file) && (verb === "remove" || verb === "truncate");
      const publishesSnapshot = activity === "running" && verb === "rename" && file.includes("/snapshot");
      const isSelected = prng.chance(1, this.#rarity * ONE_IN[changesHistory || publishesSnapshot ? "rare" : activity]);
      this.#kinds.set(key, (kind = { crash: isSelected ? pick(prng, CRASHES) : undefined, prng, count: 0 }));
    }
    const { crash, prng } = kind;
    if (crash === undefined || prng.below(++kind.count) >= ALWAYS) return undefined;
    return { crash, prng: prng.fork(`${kind.count}`) };
  }
}

/** The crash, and what follows it. */
export function formatCrash({ power, again }: Crash, lostFile: string | undefined): [string, string] {
  const first = power === undefined ? "a kill" : "a power loss";
  if (lostFile !== undefined) return [first, ` and the loss of ${lostFile}`];
  return [first, again === undefined ? "" : ` and then a power loss ${again} its recovery`];
}
