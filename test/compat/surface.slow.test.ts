/** A program written against a release keeps working: names may be added, and a renamed one keeps an alias. */
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { RELEASES } from "./release.ts";
import type { Surface } from "./surface.ts";
import { surfaceOf, vocabulary } from "./surface.ts";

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
