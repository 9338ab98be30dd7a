/** Stories of the catalogue, lived through by real server processes: the same ones, with the same end. */
import { expect, test } from "vitest";
import { run } from "./support/processes.ts";
import { repositoryPath } from "./support/servers.ts";

const PLAYED = ["two-leaders", "leader-crashes-before-reply", "uncommitted-write-truncated", "diff-from-disk"];
/** What was to happen in time may come too late on a busy machine, and another story take place; never a bad one. */
const OTHER = "But it was another story";

async function play(name: string, slower: number): Promise<string> {
  const command = [repositoryPath("dist/cli/main.js"), "replay", name, "--real", "--slower", `${slower}`];
  const { code, output } = await run(process.execPath, command, { timeout: 110_000 });
  expect(code, output).toBe(0);
  expect(output).toMatch(/^Replayed with real processes\.\n\n/);
  expect(output).toContain("\nAll invariants held: ");
  return output;
}

test.each(PLAYED)("%s", async (name) => {
  let output = await play(name, 3);
  if (output.includes(OTHER)) output = await play(name, 6);
  if (!output.includes("This machine was busy")) expect(output).not.toContain(OTHER);
});
