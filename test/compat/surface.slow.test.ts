/** A program written against a release keeps working: names may be added, and a renamed one keeps an alias. */
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { ROOT } from "../support/project.ts";
import { RELEASES } from "./release.ts";
import type { Surface } from "./surface.ts";
import { capitalNames, surfaceOf, vocabulary } from "./surface.ts";
import { VARIABLES } from "./variables.ts";

const FIXTURES = new URL("fixtures/", import.meta.url);

/** Scripts of the checkout, not of the package. Each was an alias of `npm run campaign -- NAME`. */
const CAMPAIGNS = readdirSync(new URL("../campaigns/", import.meta.url));

test("every released export, class member, command, flag and key still exists", async () => {
  const current = { ...(await surfaceOf(fileURLToPath(new URL("../..", import.meta.url)))), ...vocabulary() };
  current["npm run"] = [...current["npm run"], ...CAMPAIGNS];
  const missing = RELEASES.flatMap((release) => {
    const released: Surface = JSON.parse(readFileSync(new URL(`${release}/surface.json`, FIXTURES), "utf8"));
    return Object.entries(released).flatMap(([place, names]) =>
      names.filter((name) => !current[place]?.includes(name)).map((name) => `${release}, ${place}: ${name}`),
    );
  });
  expect(missing).toEqual([]);
}, 120_000);

test("the code names every listed environment variable, and the list has those of the manual", () => {
  const built = capitalNames(path.join(ROOT, "dist"), ".js");
  expect(VARIABLES.filter((name) => !built.has(name))).toEqual([]);
  const documented = [...capitalNames(path.join(ROOT, "docs"), ".md")];
  const ours = documented.filter((name) => /^(VIVARIUM|ZOOKEEPER|ZOO)_./.test(name) && built.has(name));
  expect(ours.filter((name) => !VARIABLES.includes(name))).toEqual([]);
});
