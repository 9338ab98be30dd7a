/** Each piece of advice is safe if the other members are the ones that have lost their data. */
import { expect, test } from "vitest";
import { packZxid as z } from "../../../core/base/zxid.ts";
import { QuorumConfig } from "../../../core/quorum/config.ts";
import { QuorumView } from "../../../core/quorum/view.ts";
import { describeWait } from "../../../core/server/waiting.ts";
import { Prng } from "../../../core/base/prng.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { emptyTree } from "../../../core/storage/empty-tree.ts";
import { areDifferentEnsembles, drawIdentity } from "../../../core/storage/identity.ts";

const text = (version: number) =>
  [1, 2, 3, 4].map((id) => `server.${id}=h${id}:2888:3888${id === 4 ? ":observer" : ""}\n`).join("") +
  `version=${version.toString(16)}`;
const OLD = { id: 0xa, beganEmpty: true, since: 1000, hasData: true, acceptedId: 0 };
const NEW = { ...OLD, id: 0xb, since: 2000 };
const intact = (id: number, zxid: number, ensemble = OLD) => ({ id, isIntact: true, epoch: 1, zxid, ensemble });
const emptied = (id: number) => ({ id, isIntact: false, epoch: 0, zxid: 0 });

function adviceFor(facts: object, myId = 1) {
  const view = new QuorumView(myId, QuorumConfig.parse(text(z(1, 5))) as QuorumConfig);
  return describeWait({ view, voters: [], observers: [], apart: [], dataDir: "/data", ...facts });
}

test.each([
  ["no voter in its zoo.cfg", { followed: 9 }],
  ["an older configuration", { leader: { config: text(z(1, 0)) } }],
  ["an earlier epoch", { leader: { peerEpoch: 1 }, isAhead: true }],
])("beside a leader with %s, the warning comes before the advice to join it", (_, facts) => {
  expect(adviceFor(facts)!.reason).toMatch(/only copy.*compare them first.*Only if.*stop this server/);
});

test.each([
  ["the best copy", [intact(1, z(1, 7)), emptied(2)], [], "vivarium data accept-loss /data --copy a:0x100000007"],
  [
    "no history that was given up",
    [intact(1, z(1, 7)), { ...intact(2, z(1, 90), NEW), isIntact: false, isOther: true }],
    [],
    "vivarium data accept-loss /data --copy a:0x100000007",
  ],
  ["no empty start while a voter is absent", [emptied(1), emptied(2)], [emptied(4)], "vivarium serve zoo.cfg"],
  ["no empty start while an observer is absent", [1, 2, 3].map(emptied), [], "vivarium serve zoo.cfg"],
  ["no empty start beside an observer's data", [1, 2, 3].map(emptied), [intact(4, z(1, 7))], "vivarium serve zoo.cfg"],
  ["an empty start if all are empty", [1, 2, 3].map(emptied), [emptied(4)], "vivarium data accept-loss /data --empty"],
])("after a loss the command names %s", (_, voters, observers, command) => {
  expect(adviceFor({ voters, observers })).toMatchObject({ kind: "data", command });
});

test("both sides of two ensembles name the older one, unless its data cannot be read", () => {
  const [old, others] = [[intact(1, z(1, 7))], [intact(2, z(1, 90), NEW), intact(3, z(1, 90), NEW)]];
  const command = "vivarium data accept-loss /data --copy a:0x100000007";
  expect(adviceFor({ voters: old, apart: others })).toMatchObject({ kind: "ensemble", command });
  expect(adviceFor({ voters: others, apart: old }, 2)).toMatchObject({ kind: "ensemble", command });
  expect(adviceFor({ voters: [{ ...emptied(1), ensemble: OLD }], apart: others })!.command).toMatch(/--copy b:/);
  expect(adviceFor({ voters: others, apart: [intact(4, z(1, 7))] }, 2)!.command).toBe("vivarium serve zoo.cfg");
});

test.each([
  ["the same ensemble, whatever the clocks did", { ...NEW, since: 0 }, false],
  ["another that began empty, whatever the clocks did", { ...OLD, since: 3000 }, true],
  ["older data from an upgrade", { id: 7, beganEmpty: false, since: 1000 }, true],
  ["a seeded one", { id: 7, beganEmpty: false, since: 0 }, true],
  ["its own data after a downgrade and an upgrade", { id: 7, beganEmpty: false, since: 2001 }, false],
  ["its own backup", { id: 0, beganEmpty: false, since: 2001 }, false],
])("an ensemble that began empty is told from %s as it should be", (_, other, areDifferent) => {
  expect([areDifferentEnsembles(NEW, other), areDifferentEnsembles(other, NEW)]).toEqual([areDifferent, areDifferent]);
});

test("an ensemble that is upgraded before it has a node is still told from a later, empty one", () => {
  const tree = emptyTree(DEFAULT_SERVER_CONFIG);
  tree.lastProcessedZxid = z(1, 2);
  const upgraded = drawIdentity(new Prng(1), 1500, tree, false);
  expect([upgraded.beganEmpty, areDifferentEnsembles(upgraded, NEW)]).toEqual([false, true]);
});
