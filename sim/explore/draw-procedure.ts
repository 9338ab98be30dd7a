/** Generates a random operator's procedure, such as a restore or a resize. Faults are added to it later. */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import { pick } from "../base/random.ts";
import { FAST_NETWORK } from "../world/network/network.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { scenario } from "../scenario/scenario.ts";
import { drawDisk } from "./draw-scenario.ts";
import { drawSettings } from "./draw-settings.ts";
import { ProcedureDraft, SAMPLES } from "./procedure-draft.ts";
import type { Result } from "./procedures.ts";
import { PROCEDURES } from "./procedures.ts";

/** The latest time at which faults heal. They heal sooner if a step has waited too long. */
const CALM_AT: Millis = 60_000;

export function drawProcedure(seed: number, chosen?: string): Scenario {
  // Every seventh seed has a procedure, but some of each 13 have other scenarios. Neither number divides that of the
  // kinds, so these come in turn.
  const kinds = Object.keys(PROCEDURES);
  const kind = chosen ?? kinds[Math.abs(seed) % kinds.length]!;
  return drawProcedureBy(seed, kind, PROCEDURES[kind]!);
}

export function drawProcedureBy(seed: number, kind: string, generate: (draft: ProcedureDraft) => Result): Scenario {
  const prng = new Prng(seed).fork("procedure");
  const draft = new ProcedureDraft(prng);
  const { servers, clones } = generate(draft);
  draft.finish(servers);
  const { steps, reconfigEnabled } = draft;
  const sample = SAMPLES[draft.sample];
  const voters = Math.max(...steps.flatMap((step) => step.servers.map((name) => Number(/\d+/.exec(name)![0]))));
  const isSlow = prng.chance(1, 4);
  return scenario({
    name: `seed-${seed}`,
    about: `The procedure "${kind}".`,
    seed,
    voters,
    ...drawSettings(prng.fork("settings"), {
      run: "procedure",
      voters,
      config: { ...(reconfigEnabled !== undefined && { reconfigEnabled }), ...sample.config, ...draft.config },
      ensemble: { initLimit: 5, syncLimit: 2, ...sample.ensemble, ...draft.ensemble },
    }),
    oneVolume: draft.oneVolume ?? prng.chance(1, 2),
    network: { ...FAST_NETWORK, connectTimeout: [100_000, 400_000], ...(isSlow && { latency: [50, 2000] }) },
    disk: drawDisk(prng),
    ...(prng.chance(1, 3) && {
      sizes: { bytes: pick(prng, [200, 4000]), nodes: pick(prng, [2, 1000]), txns: pick(prng, [1, 4]) },
    }),
    calmAt: CALM_AT,
    procedure: { kind, ...(clones && { clones }), steps },
  });
}
