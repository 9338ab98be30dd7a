/** Assigns seeds to the conformance probes. They are fixed tests, so one run of each in every 5,000 seeds is enough. */
import { CONFORMANCE_NAMES } from "../scenario/probe-names.ts";
import { conformanceFits } from "../probes/conformance/table.ts";
import { allowsProbes, scenario } from "../scenario/scenario.ts";
import type { Scenario } from "../scenario/scenario.ts";
import type { DrawOptions } from "./draw-scenario.ts";

/** The length of a default campaign. */
const PERIOD = 5000;
/** The probes have consecutive seeds from here, so that a short campaign has them too. */
const FIRST = 21;

/** Undefined unless a probe has this seed and fits the options. */
export function drawConformance(seed: number, options: DrawOptions, standalone: boolean): Scenario | undefined {
  const name = CONFORMANCE_NAMES[(seed % PERIOD) - FIRST];
  if (name === undefined) return undefined;
  const probed = scenario({
    name: `${standalone ? "standalone-" : ""}seed-${seed}`,
    about: `The conformance probe "${name}".`,
    seed,
    config: { ...(name === "reconfig" && { reconfigEnabled: true, skipAcl: true }), ...options.config },
    ...(standalone
      ? { standalone, voters: 1 }
      : { voters: options.servers ?? 3, ensemble: { ...options.ensemble }, phases: ["service"] }),
    calmAt: 200,
    probes: [name],
  });
  return allowsProbes(probed) && conformanceFits(name, probed) ? probed : undefined;
}
