/** An export is a promise, so the package exports only what the manual shows. */
import { expect, test } from "vitest";
import { entryPoints } from "../support/declarations.ts";
import { projectFiles } from "../support/project.ts";
import { readPage } from "./pages.ts";
import { documentedExports } from "./shown-names.ts";

test("every export is shown in the manual, or needed by a signature that is", () => {
  const documented = documentedExports();
  const others = [...entryPoints()].flatMap(([entry, exports]) =>
    [...exports.keys()].filter((name) => !documented.get(entry).includes(name)).map((name) => `${entry}: ${name}`),
  );
  expect(others).toEqual([]);
});

test("no source file has a deprecated name", () => {
  const sources = projectFiles().filter((file) => /^(?!test\/).*\.[cm]?[jt]sx?$/.test(file));
  expect(sources.length).toBeGreaterThan(500);
  expect(sources.filter((file) => /@(deprecated)/.test(readPage(file)))).toEqual([]);
});
