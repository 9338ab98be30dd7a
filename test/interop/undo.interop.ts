import path from "node:path";
import { onTestFinished, test } from "vitest";
import { undoDrill } from "../support/undo-drill.ts";
import { Ensemble, QUICK } from "./support/ensemble.ts";

test.each(["vivarium", "apache"] as const)(
  "a subtree that was deleted under load comes back from the files of running %s servers, with every write",
  { timeout: 300_000 },
  async (kind) => {
    const ensemble = await Ensemble.start({
      kinds: [kind, kind, kind],
      proxied: false,
      config: { ...QUICK, syncLimit: 40, snapCount: 1500 },
    });
    onTestFinished(() => ensemble.close());
    const { clientPort, configFile } = ensemble.member(1);
    await undoDrill(`127.0.0.1:${clientPort}`, configFile, path.dirname(configFile));
  },
);
