/** Assigns seeds to the conformance probes: scripted protocol tests, which need only one run in 1,000 seeds. */
import { CONFORMANCE_NAMES } from "../scenario/probe-names.ts";
import { conformanceFits } from "../probes/conformance/table.ts";
import { allowsProbes, scenario } from "../scenario/scenario.ts";
import type { Scenario } from "../scenario/scenario.ts";
import type { DrawOptions } from "./draw-scenario.ts";

/** The number of seeds in a default campaign (one run of `vivarium explore`). */
const PERIOD = 1000;

/** The probes have consecutive seeds from `first` on. Undefined if this seed has none, or the options rule it out. */
export function drawConformance(
  seed: number,
  first: number,
  options: DrawOptions,
  standalone: boolean,
): Scenario | undefined {
  const name = CONFORMANCE_NAMES[(seed % PERIOD) - first];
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
