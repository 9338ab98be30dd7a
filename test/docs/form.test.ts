/** The rules of CONTRIBUTING.md for the user's pages. */
import { expect, test } from "vitest";
import { projectFiles } from "../support/project.ts";
import { proseOf, readPage } from "./pages.ts";

const PAGES = projectFiles().filter((file) => /^(docs\/(?!internals).*|README|SECURITY)\.md$/.test(file));
const RUNBOOKS = PAGES.filter((file) => /^docs\/runbooks\/(?!README)/.test(file));

test("only the guide to upgrades, and the lines about an old release's data, name an old release", () => {
  const { version } = JSON.parse(readPage("package.json"));
  const named = PAGES.filter((page) => page !== "docs/operate/upgrading.md").flatMap((page) =>
    (readPage(page).match(/(?<![\w.])0\.[1-9]\d*\.\d+(?!\.?\d)/g) ?? [])
      .filter((release) => release !== version)
      .map((release) => `${page}: ${release}`),
  );
  expect(named).toEqual([
    "docs/reference/commands.md: 0.3.0",
    "docs/reference/data-loss.md: 0.12.0",
    "docs/reference/data-loss.md: 0.7.0",
  ]);
});

test.each(RUNBOOKS)("each symptom in %s is followed by what can be lost, numbered steps and a check", (page) => {
  const procedures = proseOf(readPage(page)).split("**Symptom:**").slice(1);
  expect(procedures).not.toEqual([]);
  for (const procedure of procedures) expect(procedure).toMatch(/\*\*What can be lost:[^]*^1\. [^]*\*\*Check:\*\*/m);
});
