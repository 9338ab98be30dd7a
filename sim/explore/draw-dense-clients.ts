/** Generates the clients of a dense run: busy, pipelining, on a few nodes that they share, and with most features at once. */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import { pick } from "../base/random.ts";
import { sessionTimeoutsOf, tickOf } from "../scenario/bounds.ts";
import type { ClientPlan, Scenario } from "../scenario/scenario.ts";
import { serversOf } from "../scenario/scenario.ts";
import type { Dialect } from "../workload/dialect.ts";
import { FIRST_XID_MAX } from "../workload/dialect.ts";
import { isPossibleUnder } from "../workload/library/chroot.ts";
import type { ModeName, MultiStep, Step } from "../workload/steps.ts";
import { hasClass } from "../workload/steps.ts";
import type { Focus } from "./dense-focuses.ts";
import { onLibrary } from "./draw-library-clients.ts";
import type { RequestMix } from "./draw-steps.ts";
import { drawSteps, REQUEST_KINDS, SEQUENCE_KINDS } from "./draw-steps.ts";

type Kind = RequestMix["acts"][number];

/** These end a connection or a session, and with it the requests in flight, so they are rarer than the others. */
const DISRUPTIVE: ReadonlySet<Kind> = new Set<Kind>([
  "reconnect",
  "moveOn",
  "abandon",
  "visit",
  "watchAndMove",
  "wrongPassword",
]);
const READER_KINDS: readonly Kind[] = [
  "read",
  "watch",
  "otherRead",
  "sync",
  "sync",
  "addWatch",
  "removeWatch",
  "manyWatches",
];
const CHROOT = "/d0";
/** A real server raises `learnerQueueBytes` until it holds this many writes of the maximum size. */
const WRITES_PER_QUEUE = 4;

/** `periods`: when the clients are busy. */
export function drawDenseClients(
  prng: Prng,
  base: Scenario,
  periods: readonly (readonly [from: Millis, until: Millis])[],
  focus: Focus,
  isSaturated: boolean,
): ClientPlan[] {
  const wanted = { ...drawMix(prng, base, focus.acts ?? [], isSaturated), ...focus.mix };
  const fitting = Math.floor((base.ensemble.learnerQueueBytes ?? Infinity) / WRITES_PER_QUEUE);
  const mix = { ...wanted, dataMax: Math.min(wanted.dataMax, fitting) };
  const count = 2 + prng.below(3);
  const drawMoment = (): Millis => {
    const [from, until] = pick(prng, periods);
    return from + prng.below(isSaturated ? ((2 * (until - from)) / 3) >> 0 : until - from);
  };
  // Half of the bursts, or all, are at moments that the clients share, so that their requests race.
  const bursts = Math.ceil(((isSaturated ? 2 : 1) * (30 + prng.below(50))) / count);
  const shared = Array.from({ length: isSaturated ? 3 + prng.below(3) : bursts }, drawMoment);
  const clients = Array.from({ length: count }, (): ClientPlan => {
    const moments = Array.from({ length: bursts }, () =>
      isSaturated || prng.chance(1, 2) ? pick(prng, shared) : drawMoment(),
    )
      .flatMap((moment) => {
        const spread = pick(prng, [1, 3, 12]);
        return Array.from({ length: 1 + prng.below(3) }, () => moment + prng.below(spread));
      })
      .sort((a, b) => a - b);
    const steps = drawSteps(prng, mix, moments, serversOf(base)).map(keepingDirectoriesUsable);
    const plan = {
      sessionTimeout: drawTimeout(prng, base),
      pipeline: pick(prng, [isSaturated ? 5 : 1, 3, 8, 20]),
      steps,
    };
    return prng.chance(1, 3) ? asLibraryClient(prng, plan, base) : asRawClient(prng, plan, base);
  });
  if (prng.chance(1, 2)) {
    const moments = Array.from({ length: 60 }, () => pick(prng, shared) + prng.below(isSaturated ? 60 : 6));
    moments.sort((a, b) => a - b);
    clients.push(drawReader(prng, base, mix, moments));
  }
  return withExtraNodes(prng, clients, focus.extraNodes ?? (isSaturated ? prng.below(16) : 0));
}

/** The reads of a client that writes wait for its writes, and so are never stale. This one does not write. */
function drawReader(prng: Prng, base: Scenario, mix: RequestMix, moments: readonly Millis[]): ClientPlan {
  const acts = READER_KINDS.flatMap((kind) => Array<Kind>(pick(prng, [1, 1, 4])).fill(kind));
  const steps = drawSteps(prng, { ...mix, acts }, moments, serversOf(base)).filter((step) => !hasClass(step, "write"));
  const plan = { sessionTimeout: drawTimeout(prng, base), pipeline: pick(prng, [1, 8]), steps };
  return prng.chance(1, 2) ? asLibraryClient(prng, plan, base) : asRawClient(prng, plan, base);
}

/** A snapshot visits newer siblings first. So these nodes delay it both before and after the shared directory. */
function withExtraNodes(prng: Prng, clients: ClientPlan[], length: number): ClientPlan[] {
  const i = clients.findIndex(({ chroot }) => chroot === undefined);
  if (i < 0 || length === 0) return clients;
  const { steps } = clients[i]!;
  const ops = Array.from({ length }, (_, k): MultiStep => ({
    op: "create",
    path: `${pick(prng, ["", "", "/d0"])}/more${k}`,
    data: 20,
  }));
  const after = steps.findLastIndex(({ at }) => at === 0) + 1;
  return clients.with(i, { ...clients[i]!, steps: steps.toSpliced(after, 0, { at: 0, op: "multi", ops }) });
}

function drawMix(prng: Prng, { config }: Scenario, frequent: readonly Kind[], isSaturated: boolean): RequestMix {
  const often = (): boolean => prng.chance(2, 3);
  const optional: ModeName[] = ["ephemeral", "ephemeral", "persistentSequential", "ephemeralSequential", "container"];
  if (config.extendedTypesEnabled === true) optional.push("persistentWithTtl", "persistentSequentialWithTtl");
  const acts: Kind[] = ["create", "create", "create", "setData", "setData", "delete", "delete", "multi", "watch"];
  for (const kind of [...REQUEST_KINDS, ...SEQUENCE_KINDS, "wrongPassword"] as const) {
    // A visit waits for its replies. The others would lose most requests of a full pipeline.
    const rare = isSaturated && kind !== "visit" ? [0, 0, 0, 0, 1] : [0, 0, 1, 1, 2];
    const times = pick(prng, DISRUPTIVE.has(kind) ? rare : [0, 1, 2, 2, 6]);
    acts.push(...Array<Kind>(times).fill(kind));
  }
  if (config.reconfigEnabled === true) acts.push(...Array<Kind>(2 + prng.below(5)).fill("reconfig"));
  for (const kind of frequent)
    if (kind !== "reconfig" || config.reconfigEnabled === true)
      acts.push(...Array<Kind>(DISRUPTIVE.has(kind) ? 3 : 6).fill(kind));
  const quota = prng.chance(1, 5);
  return {
    // A full quota refuses most writes to the first directory.
    directories: quota || prng.chance(1, 4) ? 2 : 1,
    names: 2 + prng.below(2),
    modes: ["persistent", "persistent", ...optional.filter(often)],
    acls: config.skipAcl !== true && often() ? ["open", "open", "open", "open", "read", "alice", "creator"] : ["open"],
    versions: often(),
    acts,
    dataMax: pick(prng, [40, 300, 3000]),
    quota,
    deep: true,
  };
}

/** A directory that is ephemeral or that no client may write to would make most later requests fail. */
function keepingDirectoriesUsable<One extends Step | MultiStep>(step: One): One {
  if (step.op === "multi") return { ...step, ops: step.ops.map(keepingDirectoriesUsable) };
  if (!("path" in step) || step.path.lastIndexOf("/") > 0) return step;
  if (step.op === "setACL") return { ...step, path: `${step.path}/n0` };
  if (step.op !== "create") return step;
  const { acl: _acl, ...open } = step as One & { readonly acl?: string };
  return { ...open, ...(step.mode === "ephemeral" && { mode: "persistent" }) } as One;
}

/** Sometimes outside the range that the servers grant. */
function drawTimeout(prng: Prng, base: Scenario): Millis {
  const [least, most] = sessionTimeoutsOf(base);
  if (prng.chance(1, 6)) return prng.chance(1, 2) ? least - 1 : most + 1 + prng.below(most);
  return least + prng.below(pick(prng, [2, 6, 12]) * tickOf(base.config));
}

function asLibraryClient(prng: Prng, raw: ClientPlan, base: Scenario): ClientPlan {
  const steps = raw.steps.map((step) =>
    step.op === "removeWatches" && prng.chance(1, 2) ? { ...step, oldest: true } : step,
  );
  const plan = {
    ...onLibrary({ ...raw, steps }, base, prng),
    ...(prng.chance(1, 3) && { watchBatch: 1 + prng.below(30) }),
  };
  if (base.config.readOnlyModeEnabled === true && prng.chance(2, 3)) {
    // A read-only server takes only new sessions.
    const renew = (step: Step): Step => (step.at > 0 && prng.chance(1, 8) ? { at: step.at, op: "abandon" } : step);
    return { ...plan, readOnly: true, steps: plan.steps.map(renew) };
  }
  if (prng.chance(1, 2)) return plan;
  return { ...plan, chroot: CHROOT, steps: plan.steps.filter((step) => isPossibleUnder(CHROOT, step)) };
}

function asRawClient(prng: Prng, plan: ClientPlan, base: Scenario): ClientPlan {
  const sometimes = (): boolean => prng.chance(1, 4);
  const readOnly = base.config.readOnlyModeEnabled === true && prng.chance(2, 3);
  const dialect: Dialect = {
    ...(sometimes() && { protocolVersion: pick(prng, [1, -1]) }),
    ...(sometimes() && !readOnly && { omitsReadOnly: true }),
    ...(sometimes() && { firstPassword: pick(prng, ["empty", "null"] as const) }),
    ...(sometimes() && { resumeTimeout: drawTimeout(prng, base) }),
    ...(sometimes() && { forgetsZxid: true }),
    ...(sometimes() && { firstXid: pick(prng, [0x7ff0, 0xfff0, FIRST_XID_MAX]) }),
    ...(sometimes() && { oldSetWatches: true }),
    ...(sometimes() && { watchesPerPacket: 1 + prng.below(3) }),
    ...(sometimes() && { watchesSince: pick(prng, ["zero", "event"] as const) }),
  };
  return { ...plan, ...(readOnly && { readOnly }), ...(Object.keys(dialect).length > 0 && { dialect }) };
}
