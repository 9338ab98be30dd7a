/** Scenarios of the catalogue run on real server processes, with the same outcome as in the simulator. */
import { expect, test } from "vitest";
import { run } from "./support/processes.ts";
import { repositoryPath } from "./support/servers.ts";
import { sample } from "../support/size.ts";

const SCENARIOS = ["two-leaders", "leader-crashes-before-reply", "uncommitted-write-truncated", "diff-from-disk"];
/** On a busy machine the timing can differ, and the run then takes another path. It must still violate no invariant. */
const OTHER = "The run did not go as the scenario intends";

async function replay(name: string, slower: number): Promise<string> {
  const command = [repositoryPath("dist/cli/main.js"), "replay", name, "--real", "--slower", `${slower}`];
  const { code, output } = await run(process.execPath, command, { timeout: 110_000 });
  expect(code, output).toBe(0);
  expect(output).toMatch(/^Replayed with real processes\.\n\n/);
  expect(output).toContain("\nAll invariants held: ");
  return output;
}

test.each(sample(SCENARIOS))("replay --real runs the scenario %s, and all invariants hold", async (name) => {
  let output = await replay(name, 3);
  if (output.includes(OTHER)) output = await replay(name, 6);
  if (!output.includes("This machine was busy")) expect(output).not.toContain(OTHER);
});

test("replay --real does not wait for a txn that closes a local session", async () => {
  await replay("lagging-server-refuses-newer-client", 3);
});
