/**
 * The specification of Zab implies its guarantees within small bounds, and none of its necessary guards can go.
 *
 * The deeper searches begin in a given reachable state. The searches leave out orders of steps that cannot matter, and
 * the election, so that any server may lead at any time. Observers without a log are not explored.
 */
import { fileURLToPath } from "node:url";
import { buildSync } from "esbuild";
import { expect, test } from "vitest";
import type * as Model from "./index.ts";

// vitest turns each call of an import into a lookup, which makes the searches many times slower.
const entryPoints = [fileURLToPath(new URL("index.ts", import.meta.url))];
const [bundle] = buildSync({ entryPoints, bundle: true, format: "esm", platform: "node", write: false }).outputFiles;
const { ACTIONS, exhaust, SEARCHES, walk, WALKS }: typeof Model = await import(
  `data:text/javascript;base64,${Buffer.from(bundle!.contents).toString("base64")}`
);

const WALKS_EACH = 300 * Number(process.env["CI_SCALE"] ?? 1);
/** These change no variable that a guarantee depends on, and have no necessary guard. Reconfigure is a part of Propose. */
const NOT_EXPLORED = ["Activate", "AnswerSync", "Deliver", "EndSnap", "Forward", "LoadConfig", "Reconfigure"];
const NEED_TWO_LEADERS = ["Ask", "Confirm", "Answer"];

/** The search that shows why a guard is needed, by a part of its rule. */
const SHOWN_BY: Record<keyof typeof SEARCHES, readonly string[]> = {
  "one leader": [
    "selects one history",
    "SNAP has the leader's",
    "TRUNC names",
    "TRUNC removes",
    "the truncation or the snapshot",
    "ACKs of txns follow",
    "the txn is durable",
    "a quorum has acknowledged the txn",
    "the leader has committed the txn",
    "applied only committed",
    "finds every durable",
  ],
  "two leaders": ["CEPOCH has", "has one epoch", "the new epoch is", "has durably accepted", "only once"],
  "damage after a commit": [
    "a damaged server",
    "the learner's last txn",
    "is not ahead",
    "has selected the",
    "a learner has COMMIT-LD",
    "was synchronized with",
  ],
  "failover after a commit": ["the epoch's initial history is durable", "has confirmed the leader"],
  "failover before a commit": [
    "is a prefix of the leader's",
    "a quorum has acknowledged NEWLEADER",
    "the leader is established",
  ],
  "diverged histories": [
    "follows no epoch before",
    "acceptedEpoch never decreases",
    "follows the learner's last",
    "the durable part",
  ],
  "an epoch that was never established": [
    "ACK-E has the learner's currentEpoch",
    "currentEpoch is durable",
    "currentEpoch never decreases",
  ],
  "two voters": ["a quorum has promised"],
  "a committed reconfiguration": ["the newest configuration"],
  "a reconfiguration": [],
  "two txns": [],
  "failover after two proposals": [],
  "a restart during a reconfiguration": [],
  "reconfigurations of two leaders": ["waits until the previous one"],
};
const NECESSARY = new Map(
  ACTIONS.flatMap(({ name, guards }) => guards.filter((one) => one.isNecessary).map((one) => [one, name])),
);

test.each(Object.entries(SEARCHES))("the guarantees hold in every state of the search: %s", (_, bounds) => {
  const { broken, path, states } = exhaust(bounds);
  expect({ broken, path }).toEqual({ broken: undefined, path: [] });
  expect(states).toBeGreaterThan(500);
});

test("the guarantees hold in every state of a search that leaves out no order of steps", () => {
  const { broken, actions } = exhaust(
    { configs: ["abc"], epochs: 1, terms: 1, links: 1, txns: 1, restarts: 1 },
    { isReduced: false },
  );
  expect(broken).toBeUndefined();
  expect(
    ACTIONS.map(({ name }) => name)
      .filter((name) => !actions.has(name))
      .sort(),
  ).toEqual([...NOT_EXPLORED, ...NEED_TWO_LEADERS].sort());
});

test.each(Object.entries(WALKS))("the guarantees hold along random paths with larger bounds: %s", (_, bounds) => {
  const walks = Array.from({ length: WALKS_EACH }, (_unused, seed) => walk(bounds, seed));
  expect(walks.find(({ broken }) => broken !== undefined)).toBeUndefined();
  expect(walks.filter(({ actions }) => actions.has("Commit")).length).toBeGreaterThan(WALKS_EACH / 10);
});

test.each([...NECESSARY].map(([guard, action]) => [action, guard.rule, guard] as const))(
  "a guarantee breaks if %s drops its guard: %s",
  (_, rule, dropped) => {
    const search = Object.entries(SHOWN_BY).find(([, parts]) => parts.some((part) => rule.includes(part)))?.[0];
    expect(search, "a search is named for the guard").toBeDefined();
    expect(exhaust(SEARCHES[search as keyof typeof SEARCHES], { dropped }).broken).toBeDefined();
  },
);
