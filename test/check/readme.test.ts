/** Checks the example, the histories and the table of models in docs/simulator/histories.md. */
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { findOrder, readHistory } from "../../check/index.ts";
import { MODELS } from "../../check/models/table.ts";
import { blocksOf } from "../docs/blocks.ts";
import { COMMAND, ROOT } from "../support/project.ts";

const PAGE = readFileSync(new URL("../../docs/simulator/histories.md", import.meta.url), "utf8");
const BLOCKS = blocksOf(PAGE);

test("the example in docs/simulator/histories.md prints the documented output", () => {
  const [script, printed] = BLOCKS;
  // In the package's own directory `import "vivarium/check"` means the package.
  const out = execFileSync(process.execPath, ["--input-type=module", "--eval", script!.text], {
    cwd: ROOT,
    encoding: "utf8",
  });
  expect(out.trimEnd()).toBe(printed!.text);
});

test("the histories in docs/simulator/histories.md can be parsed and checked", () => {
  const shown = BLOCKS.filter(({ language }) => language === "json" || language === "clj");
  expect(shown).toHaveLength(3);
  for (const history of shown.map(({ text }) => readHistory(text)))
    expect(findOrder(history, MODELS[history.model ?? "register"]!.model).kind).toBe("linearizable");
});

test("vivarium check accepts the documented reads, and rejects one that misses a write before its sync", () => {
  const { text } = BLOCKS.find((block) => block.text.includes('"model": "zookeeper"'))!;
  const check = (input: string) => spawnSync(process.execPath, [COMMAND, "check", "-"], { cwd: ROOT, input });
  expect(check(text).status).toBe(0);
  expect(check(text.replace('"called": 3', '"called": 8')).status).toBe(1);
});

test("docs/simulator/histories.md lists every model", () => {
  const models = new Set(Object.values(MODELS).map(({ model }) => model));
  for (const [name, { model }] of Object.entries(MODELS))
    if (models.delete(model)) expect(PAGE).toContain(`| \`${name}\` `);
});
