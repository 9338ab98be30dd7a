/** A fast-check arbitrary that generates the timed ZooKeeper operations ("steps") of one simulated client. */
import * as fc from "fast-check";
import type { Millis } from "../../core/actor.ts";
import type { Act, MultiStep, Step } from "../../sim/workload/steps.ts";
import { WATCHER_TYPES } from "../../sim/workload/steps.ts";
import type { OptionNames } from "../../core/base/options.ts";
import { requireKnownOptions } from "../../core/base/options.ts";

/** Few paths, so that clients conflict. */
const path: fc.Arbitrary<string> = fc.constantFrom("/a", "/b", "/a/c");
const data: fc.Arbitrary<string> = fc.constantFrom("x", "y", "z");
const version: fc.Arbitrary<number> = fc.constantFrom(-1, -1, 0, 1, 2);
const watch: fc.Arbitrary<boolean> = fc.constantFrom(false, true, true);
/** No containers or TTL nodes: their removal is in no client's history. */
const mode = fc.constantFrom("persistent", "persistent", "ephemeral", "persistentSequential", "ephemeralSequential");

function act<const Op extends string, Fields>(
  op: Op,
  fields: { [Key in keyof Fields]: fc.Arbitrary<Fields[Key]> },
): fc.Arbitrary<{ op: Op } & Fields> {
  return fc.record<Fields>(fields).map((values) => ({ op, ...values }));
}

const create = act("create", { path, data, mode });
const setData = act("setData", { path, data, version });
const remove = act("delete", { path, version });
const multiStep: fc.Arbitrary<MultiStep> = fc.oneof(create, setData, remove, act("check", { path, version }));

const OPERATIONS = {
  create,
  setData,
  delete: remove,
  multi: act("multi", { ops: fc.array(multiStep, { minLength: 1, maxLength: 3 }) }),
  exists: act("exists", { path, watch }),
  getData: act("getData", { path, watch }),
  getChildren: act("getChildren", { path, watch }),
  sync: act("sync", { path }),
  addWatch: act("addWatch", { path, recursive: fc.boolean() }),
  removeWatches: act("removeWatches", { path, type: fc.constantFrom(...WATCHER_TYPES) }),
  reconnect: act("reconnect", {}),
  closeSession: act("closeSession", {}),
};

/** Options of {@link steps}. */
export interface StepsOptions {
  /** Operations to draw from; one that is listed twice is twice as likely. Default: all. */
  readonly ops?: readonly (
    | "create"
    | "setData"
    | "delete"
    | "multi"
    | "exists"
    | "getData"
    | "getChildren"
    | "sync"
    | "addWatch"
    | "removeWatches"
    | "reconnect"
    | "closeSession"
  )[];
  /** Every step is due before so many milliseconds. Default 3000. */
  readonly within?: Millis;
  /** The maximum number of steps. Default 30. */
  readonly maxLength?: number;
}

/** Steps are due at multiples of this, so that clients often send at the same instant. */
const INTERVAL: Millis = 100;

/** The `steps` of one client in a scenario of `vivarium/sim`, in order of time. Shrinks to fewer and earlier steps. */
export function steps(options: StepsOptions = {}): fc.Arbitrary<Step[]> {
  requireKnownOptions("steps", options, STEPS_OPTIONS);
  const { ops, within = 3000, maxLength = 30 } = options;
  const known = Object.keys(OPERATIONS) as (keyof typeof OPERATIONS)[];
  const acts = (ops ?? known).map((op): fc.Arbitrary<Act> => {
    if (known.includes(op)) return OPERATIONS[op];
    throw new RangeError(`there is no operation "${op}"; there are ${known.join(", ")}`);
  });
  const step = fc
    .tuple(fc.nat(Math.ceil(within / INTERVAL) - 1), fc.oneof(...acts))
    .map(([slot, one]): Step => ({ at: slot * INTERVAL, ...one }));
  return fc.array(step, { maxLength, size: "max" }).map((all) => all.toSorted((a, b) => a.at - b.at));
}

export const STEPS_OPTIONS: OptionNames<StepsOptions> = { ops: true, within: true, maxLength: true };
