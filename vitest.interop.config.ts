import { defineConfig } from "vitest/config";
import { productModules, QUICK_LOADING } from "./vitest.config.ts";

/** These run one at a time: `chaos` fills two cores by itself, and the others have ticks shorter than half a second. */
const ALONE = ["test/interop/{chaos,chaos-partitioner,kerberos,probes,replay-real,testing}.interop.ts"];
/** About half of the time. CI runs these in a part of their own. */
const ENSEMBLES = [
  "test/interop/{admission,bad-peers,histories,mixed,passwords,procedures,reconfig,repair,run-page,run-page-edits,run-page-selection,runbooks,samples,undo,upgrade}.interop.ts",
];

/** Real clients, real data and real crashes: `npm run test:interop`. Needs what `.ci/packages` installs. */
export default defineConfig({
  plugins: [productModules],
  test: {
    testTimeout: 240_000,
    hookTimeout: 120_000,
    execArgv: [QUICK_LOADING],
    projects: [
      // A file waits for its servers about half of the time.
      { extends: true, test: { name: "ensembles", include: ENSEMBLES, maxWorkers: 2 } },
      {
        extends: true,
        test: { name: "paired", include: ["test/**/*.interop.ts"], exclude: [...ENSEMBLES, ...ALONE], maxWorkers: 2 },
      },
      // More ensembles that start at once stall a client for its whole session timeout, in a run without faults.
      {
        extends: true,
        test: { name: "alone", include: ALONE, maxWorkers: 1, maxConcurrency: 2, sequence: { groupOrder: 1 } },
      },
    ],
  },
});
