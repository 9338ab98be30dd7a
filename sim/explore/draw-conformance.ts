/** Generates the scenario of a conformance probe: a scripted protocol test. */
import type { ConformanceName } from "../scenario/probe-names.ts";
import { conformanceFits } from "../probes/conformance/table.ts";
import { allowsProbes, scenario } from "../scenario/scenario.ts";
import type { Scenario } from "../scenario/scenario.ts";
import type { DrawOptions } from "./draw-scenario.ts";

const SETTINGS: Partial<Record<ConformanceName, Scenario["config"]>> = {
  reconfig: { reconfigEnabled: true, skipAcl: true },
  addresses: { reconfigEnabled: true },
  bounds: { digestEnabled: false },
};

/** Undefined if the options rule the probe out. */
export function drawConformance(
  seed: number,
  name: ConformanceName,
  options: DrawOptions,
  standalone: boolean,
): Scenario | undefined {
  const probed = scenario({
    name: `${standalone ? "standalone-" : ""}seed-${seed}`,
    about: `The conformance probe "${name}".`,
    seed,
    config: { ...SETTINGS[name], ...options.config },
    ...(standalone
      ? { standalone, voters: 1 }
      : {
          voters: options.servers ?? 3,
          observers: Number(name === "opcodes"),
          ensemble: { ...options.ensemble },
          phases: ["service"],
        }),
    calmAt: 200,
    probes: [name],
  });
  return allowsProbes(probed) && conformanceFits(name, probed) ? probed : undefined;
}
