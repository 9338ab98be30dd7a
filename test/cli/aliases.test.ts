import { Command } from "commander";
import { expect, test } from "vitest";
import { addAliases } from "../../cli/options/aliases.ts";

/** The options that a command line gives to the command's action. */
async function optionsOf(line: string) {
  const [name, ...words] = line.split(" ");
  const file = ["ensemble", "serve", "spread"].includes(name!) ? name : `${name}/command`;
  const command = new Command(name).exitOverride().configureOutput({ writeErr() {} });
  (await import(/* @vite-ignore */ `../../cli/${file}.ts`)).register(command);
  addAliases(command);
  return command
    .action(() => {})
    .parse(words, { from: "user" })
    .opts();
}

test.each([
  ["explore --runs 7 --faults crash", "explore --seeds 7 --only crash"],
  ["torture --runs 7 --seed 3", "torture --seeds 7 --from 3"],
  ["chaos --seeds 7 --from 3 --only pause true", "chaos --runs 7 --seed 3 --faults pause true"],
  ["spread --seeds 7 --from 3 true", "spread --runs 7 --seed 3 true"],
  ["replay 5 --faults crash", "replay 5 --only crash"],
  ["shrink 5 --shrink-seconds 7 --faults crash", "shrink 5 --seconds 7 --only crash"],
  ["serve --data-dir here", "serve --data here"],
  ["ensemble --data here --port 4000", "ensemble --data-dir here --base-port 4000"],
])("flag aliases: %s gives the same options as %s", async (alias, defined) => {
  expect(await optionsOf(alias)).toEqual(await optionsOf(defined));
});

test("flag aliases: an alias is validated like its flag, and conflicts with the same other flags", async () => {
  await expect(optionsOf("explore --runs 0")).rejects.toThrow("--runs");
  await expect(optionsOf("explore --runs 5 --minutes 1")).rejects.toThrow("cannot be used with");
});

test("flag aliases: giving both spellings of a flag is refused", async () => {
  await expect(optionsOf("explore --only crash --faults pause")).rejects.toThrow("--faults is the same as --only");
});
