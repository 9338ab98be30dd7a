/** The settings that the manual gives for a project with another Jest preset. */
import { createRequire } from "node:module";
import { expect, test } from "vitest";
import { JEST_SETTINGS } from "./jest-example.ts";

const matches = (patterns, file) => patterns.some((pattern) => new RegExp(pattern).test(file));

test.each([
  ["npm", "/app/node_modules"],
  ["pnpm", "/app/node_modules/.pnpm/package@1.0.0/node_modules"],
])(
  "under %s, Jest compiles Vivarium, its ES dependencies, fast-check and the project, but no other package",
  (_, folder) => {
    const { transform, transformIgnorePatterns } = JEST_SETTINGS;
    for (const name of [
      "vivarium/dist/testing/index.js",
      "@noble/hashes/sha2.js",
      "@exodus/bytes/utf8.js",
      "encoding-sniffer/dist/index.js",
      "fast-check/lib/fast-check.js",
    ]) {
      const file = `${folder}/${name}`;
      expect(matches(Object.keys(transform), file)).toBe(true);
      expect(matches(transformIgnorePatterns, file)).toBe(false);
    }
    expect(matches(transformIgnorePatterns, "/app/lock.test.ts")).toBe(false);
    expect(matches(transformIgnorePatterns, `${folder}/express/index.js`)).toBe(true);
  },
);

test("the settings select the same files as the preset", () => {
  const { transform, transformIgnorePatterns } = createRequire(import.meta.url)("vivarium/jest-preset");
  expect(Object.keys(JEST_SETTINGS.transform)).toEqual(Object.keys(transform));
  expect(JEST_SETTINGS.transformIgnorePatterns).toEqual(transformIgnorePatterns);
});
