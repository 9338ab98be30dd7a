/** Generates short scenarios for the safeguards of sessions: their key, their passwords and their logins. */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import { nameOf } from "../base/names.ts";
import { drawFrom, pick } from "../base/random.ts";
import { crashAt } from "../faults/records.ts";
import type { ClientPlan, Scenario } from "../scenario/scenario.ts";
import { scenario, serversOf } from "../scenario/scenario.ts";
import { settlingTimeOf } from "../spec/sessions.ts";
import type { Request, Step } from "../workload/steps.ts";
import { drawDisk } from "./draw-scenario.ts";
import { drawSettings } from "./draw-settings.ts";

/** Short timeouts let a change of passwords settle soon. */
const TIMES = { tickTime: 100, maxSessionTimeout: 600 };
/** The first leader serves by this time, and its clients have their sessions by the next. */
const WARM_UP: Millis = 200;
const RESTART_AT: Millis = 400;
/** Enough for a restart, and for an election that a second one follows. */
const RESTART_TIME: Millis = 500;

function drawBase(prng: Prng, seed: number, about: string, standalone: boolean): Scenario {
  const voters = standalone ? 1 : pick(prng, [3, 3, 3, 5]);
  return scenario({
    about,
    seed,
    voters,
    ...(standalone ? { standalone } : { observers: Number(prng.chance(1, 5)), phases: ["quorum"] }),
    ...drawSettings(prng.fork("settings"), {
      run: standalone ? "standalone" : "small",
      voters,
      // A run that may reconfigure skips ACLs.
      config: { ...TIMES, reconfigEnabled: false },
      // A leader that restarts at once is back before the others have elected another.
      ensemble: { finalizeWait: 40 },
    }),
    oneVolume: prng.chance(1, 2),
    disk: drawDisk(prng),
  });
}

/** Its session has a node, and has to show its password at each of `reconnects`. */
function keeper(prng: Prng, base: Scenario, reconnects: readonly Millis[], oldPassword = false): ClientPlan {
  const steps = reconnects.flatMap((at): Step[] => [
    { at, op: "reconnect", to: pick(prng, serversOf(base)), ...(oldPassword && { oldPassword }) },
    { at, op: "exists", path: "/" },
  ]);
  const create: Step = { at: WARM_UP, op: "create", path: "/mine", mode: "ephemeralSequential" };
  return { sessionTimeout: TIMES.maxSessionTimeout, pipeline: 1, steps: [create, ...steps] };
}

/** The leader restarts without the ensemble's key, and wins the election. Its learners have the key. */
export function drawOfferedKey(seed: number, key: "lost" | "foreign"): Scenario {
  const prng = new Prng(seed).fork("offered key");
  const base = drawBase(prng, seed, `A leader restarts with a ${key} session key.`, false);
  const calmAt = RESTART_AT + RESTART_TIME;
  return {
    ...base,
    passwords: key === "lost" ? { keyLostOneIn: 1 } : { foreignKeyAt: base.voters },
    // The voter with the highest id leads first, and wins among equal histories.
    faults: [crashAt(RESTART_AT, nameOf(base.voters), { down: drawFrom(prng, [1, 5]) })],
    clients: [1, 2].map(() => keeper(prng, base, [drawFrom(prng, [RESTART_AT, calmAt])])),
    calmAt,
  };
}

/** All servers restart to change from public to secret passwords. Clients try their old ones during the change, and after it. */
export function drawOldPassword(seed: number, standalone: boolean): Scenario {
  const prng = new Prng(seed).fork("old password");
  const base = drawBase(prng, seed, "Clients try their public passwords after a change to secret ones.", standalone);
  const settledAt = RESTART_AT + RESTART_TIME + settlingTimeOf(TIMES.maxSessionTimeout, TIMES.tickTime);
  return {
    ...base,
    // Starts have this setting only until the faults heal.
    passwords: { publicOneIn: 1 },
    faults: serversOf(base).map((server) => crashAt(RESTART_AT, server, { down: Infinity })),
    clients: [1, 2].map(() => keeper(prng, base, [drawFrom(prng, [RESTART_AT, settledAt]), settledAt], true)),
    calmAt: RESTART_AT + 1,
  };
}

/** A client logs in while its reads wait behind a write. The login counts for its later requests, and not for those reads. */
export function drawLogins(seed: number, standalone: boolean): Scenario {
  const prng = new Prng(seed).fork("logins");
  const base = drawBase(prng, seed, "Clients log in while their reads wait.", standalone);
  const drawClient = (path: string, i: number): ClientPlan => {
    const reads = (at: Millis): Step[] =>
      Array.from({ length: drawFrom(prng, [1, 3]) }, () => ({ at, ...drawRead(prng, path) }));
    const at = WARM_UP + drawFrom(prng, [50, 100]);
    const steps: Step[] = [
      { at: WARM_UP, op: "create", path, acl: "alice" },
      i > 0 && prng.chance(1, 2) ? { at, op: "sync", path } : { at, op: "create", path: `${path}-open` },
      ...reads(at),
      { at, op: "addAuth", user: "alice" },
      // Reads that wait with the new login may hide its loss, so the first client has none.
      ...(i > 0 ? reads(at) : []),
      ...reads(RESTART_AT),
      { at: RESTART_AT, op: "setData", path },
    ];
    return { sessionTimeout: TIMES.maxSessionTimeout, pipeline: 16, steps };
  };
  return { ...base, clients: ["/a", "/b"].map(drawClient), calmAt: RESTART_AT };
}

/** Each of these needs the permission to read. */
function drawRead(prng: Prng, path: string): Request {
  const op = pick(prng, ["getData", "getChildren", "getChildren2", "getAllChildrenNumber", "multiRead"] as const);
  return op === "multiRead" ? { op, paths: [path] } : { op, path };
}
