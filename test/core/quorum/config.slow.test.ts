/** Properties of generated quorum configurations. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { QuorumConfig } from "../../../core/quorum/config.ts";
import { anyConfig, hierarchical, majority, parsed } from "./arbitraries.ts";

test("quorum config: a configuration round-trips through its text", async () => {
  await fc.assert(
    fc.property(anyConfig, (config) => {
      const again = parsed(config.text());
      expect(again.text()).toBe(config.text());
      expect([...again.members.values()]).toEqual([...config.members.values()]);
      expect([...again.members.keys()]).toEqual([...config.members.keys()].sort((a, b) => a - b));
      expect([again.version, again.groups, again.weights]).toEqual([config.version, config.groups, config.weights]);
      expect(again.equals(config) && again.sameMembers(config)).toBe(true);
      expect(parsed(config.linesForFile().join(",")).sameMembers(config)).toBe(true);
    }),
    { seed: 1, numRuns: 300 },
  );
});

test("quorum config: no input makes the parser throw, and error messages stay short and printable", async () => {
  const pieces = fc.constantFrom(
    "server.1=",
    "a:1:2",
    "[",
    "]:",
    "::",
    ";",
    "|",
    "=",
    "\n",
    ",",
    "group.1=",
    "weight.",
    "version=",
    "\0",
    "é",
  );
  await fc.assert(
    fc.property(
      fc.oneof(
        fc.string({ unit: "binary" }),
        fc.array(pieces).map((parts) => parts.join("")),
      ),
      (text) => {
        const config = QuorumConfig.parse(text);
        if ("error" in config) expect(config.error).toMatch(/^[\x20-\x7e]{1,400}$/);
        else expect(parsed(config.text()).text()).toBe(config.text());
      },
    ),
    { seed: 2, numRuns: 2000 },
  );
});

test("any two quorums of one configuration have a server in common", async () => {
  await fc.assert(
    fc.property(fc.oneof(majority, hierarchical), fc.nat(), (config, mask) => {
      const one = config.voters.filter((_, i) => (mask >> i) & 1);
      const others = config.voters.filter((id) => !one.includes(id));
      expect(config.containsQuorum(one) && config.containsQuorum(others)).toBe(false);
      expect(config.containsQuorum(config.voters)).toBe(true);
      // More servers are never fewer.
      if (config.containsQuorum(one)) expect(config.containsQuorum([...one, ...others.slice(0, 1)])).toBe(true);
    }),
    { seed: 3, numRuns: 1000 },
  );
});
