/** Draws the options of `explore` for one seed. */
import { Prng } from "../../../core/base/prng.ts";
import { pick } from "../../../sim/base/random.ts";
import { drawSettings } from "../../../sim/explore/draw-settings.ts";
import { hasStandaloneFault } from "../../../sim/explore/draw-standalone.ts";
import type { Choices } from "../../../sim/explore/choices.ts";
import type { Settings } from "../../../sim/explore/settings.ts";
import { readSettings, writeSettings } from "../../../sim/explore/settings.ts";
import { FAULT_KINDS } from "../../../sim/faults/table.ts";

const KINDS = FAULT_KINDS.flatMap((row) => (row.draw === undefined ? [] : row.kind));

export function drawChoices(seed: number): Choices {
  const prng = new Prng(seed).fork("sweep");
  const standalone = prng.chance(1, 4);
  const voters = pick(prng, [1, 2, 2, 3, 4, 4, 5, 7]);
  const kinds = KINDS.filter((kind) => !standalone || hasStandaloneFault([kind], true));
  return {
    ...(standalone ? { standalone } : prng.chance(1, 2) && { servers: [voters, voters] }),
    ...(prng.chance(2, 3) && { only: some(prng, kinds, 5) }),
    ...(prng.chance(2, 3) && drawSet(prng, standalone)),
  };
}

function drawSet(prng: Prng, standalone: boolean): Settings {
  const all = drawSettings(prng, { run: standalone ? "standalone" : "random", voters: 3, profile: "storage" });
  // The bounds of a session's timeout fit only the tick that they were drawn for.
  const pairs = writeSettings(all)
    .split(",")
    .filter((pair) => !pair.includes("SessionTimeout="));
  return readSettings(some(prng, pairs, 5).join());
}

function some(prng: Prng, all: readonly string[], most: number): string[] {
  return [...new Set(Array.from({ length: 1 + prng.below(most) }, () => pick(prng, all)))];
}

export function flagsOf({ standalone, servers, only, ...settings }: Choices): string {
  const set = writeSettings(settings);
  return [
    standalone && "--standalone",
    servers && `--servers ${servers[0]}`,
    only && `--only ${only.join()}`,
    set && `--set ${set}`,
  ]
    .filter(Boolean)
    .join(" ");
}
