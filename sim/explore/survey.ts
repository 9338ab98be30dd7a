/**
 * Breadth first: the first seeds of each thousand share out every probe, operation and procedure, one run each. Their
 * dense runs have every focus.
 */
import { Prng } from "../../core/base/prng.ts";
import { CLIENT_PROBE_NAMES, CONFORMANCE_NAMES } from "../scenario/probe-names.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { drawProbe } from "./draw-probe.ts";
import { drawProcedure } from "./draw-procedure.ts";
import type { DrawOptions } from "./draw-scenario.ts";
import { drawSmall } from "./draw-small.ts";
import { OPERATIONS } from "./operations.ts";
import { PROCEDURES } from "./procedures.ts";
import { drawBusy } from "./draw-busy.ts";
import { CAUSES, drawDeadSession } from "./draw-dead-session.ts";

/** The number of seeds in a default campaign (one run of `vivarium explore`). */
export const PERIOD = 1000;
const SURVEY_SEEDS = 12;
/** These probes count quorums, so they also run with five voters. */
const QUORUM_PROBES = ["voter", "followers", "isolation"] as const;
/** These probes have cases that only a standalone server has. */
const STANDALONE_PROBES = ["opcodes", "files", "metrics", "reports"] as const;

export function isSurveySeed(seed: number): boolean {
  return seed % PERIOD >= 1 && seed % PERIOD <= SURVEY_SEEDS;
}

/** `servers`: the campaign allows only ensembles, only standalone servers, or has no options that rule anything out. */
export function surveyOf(seed: number, options: DrawOptions, servers: "ensemble" | "standalone" | "any"): Scenario[] {
  if (!isSurveySeed(seed)) return [];
  const nth = (seed % PERIOD) - 1;
  const prng = new Prng(seed).fork("survey");
  let dealt = 0;
  const share = <T>(all: readonly T[]): T[] => all.filter(() => dealt++ % SURVEY_SEEDS === nth);
  const runs = share(CONFORMANCE_NAMES).map((name) => drawProbe(seed, name, options, servers === "standalone"));
  if (servers !== "standalone")
    runs.push(...share(Object.keys(OPERATIONS)).map((name) => drawSmall(prng.next(), options, name)));
  if (servers === "any")
    runs.push(
      ...share(QUORUM_PROBES).map((name) => drawProbe(seed, name, { ...options, servers: 5 }, false)),
      ...share(STANDALONE_PROBES).map((name) => drawProbe(seed, name, options, true)),
      ...share(Object.keys(PROCEDURES)).map((kind) => drawProcedure(prng.next(), kind)),
      ...share([...CAUSES.keys()]).map((cause) => drawDeadSession(prng.next(), cause, options)),
      ...share(["SNAP", "DIFF"] as const).map((sync) => drawBusy(prng.next(), sync)),
    );
  runs.push(...share(CLIENT_PROBE_NAMES).map((name) => drawProbe(seed, name, options, servers === "standalone")));
  return runs.flatMap((one) => (one ? [{ ...one, name: one.name.replace(/\d+$/, `${seed}`), failFast: true }] : []));
}
