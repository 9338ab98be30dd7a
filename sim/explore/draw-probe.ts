/** Generates the scenario of one probe: a scripted test of healthy servers. */
import type { ProbeName } from "../scenario/probe-names.ts";
import { isConformance } from "../scenario/probe-names.ts";
import { conformanceFits } from "../probes/conformance/table.ts";
import { allowsProbes, scenario } from "../scenario/scenario.ts";
import type { Scenario } from "../scenario/scenario.ts";
import type { DrawOptions } from "./draw-scenario.ts";

const SETTINGS: Partial<Record<ProbeName, Scenario["config"]>> = {
  reconfig: { reconfigEnabled: true, skipAcl: true },
  addresses: { reconfigEnabled: true },
  bounds: { digestEnabled: false },
};

/** Undefined if the options rule the probe out. */
export function drawProbe(
  seed: number,
  name: ProbeName,
  options: DrawOptions,
  standalone: boolean,
): Scenario | undefined {
  const probed = scenario({
    name: `${standalone ? "standalone-" : ""}seed-${seed}`,
    about: `The ${isConformance(name) ? "conformance" : "client"} probe "${name}".`,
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
  return allowsProbes(probed) && (!isConformance(name) || conformanceFits(name, probed)) ? probed : undefined;
}
