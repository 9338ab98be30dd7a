/** fast-check 5 has only ES modules. .ci/versions runs this file with version 4 too. */
import { expect, test } from "vitest";
import { JEST_SETTINGS } from "../../docs/jest-example.ts";
import { fullOnly } from "../../support/size.ts";
import { userProject } from "../../support/user-project.ts";

const { write, node } = userProject();

test.each([["the preset", { preset: "vivarium" }], ...fullOnly(["the manual's settings", JEST_SETTINGS])])(
  "with %s, a Jest test in CommonJS loads fast-check, and forAll shrinks its values",
  (_, settings) => {
    write("jest.config.json", JSON.stringify(settings));
    write(
      "ids.test.js",
      `const fc = require("fast-check");
      const { forAll } = require("vivarium/testing/fast-check");
      test("ids", async () => {
        const run = forAll({ faults: [], servers: 1 }, fc.nat(99), (world, id) => {
          if (id >= 7) throw new Error("too large: " + id);
        });
        await expect(run).rejects.toThrow(/too large: 7$/m);
      }, 100_000);`,
    );
    expect(node("node_modules/jest/bin/jest.js --cacheDirectory cache --no-watchman")).toContain("1 passed");
  },
);
