import { expect, test } from "vitest";
import { clientAt } from "../../../scenarios/client-at.ts";
import { crashAt, faultAt } from "../../../sim/faults/records.ts";
import { ACCEPT_LOSS_REQUEST, lossRequest, parseCopy } from "../../../core/server/loss-request.ts";
import { textOf } from "../saved-failures/saved-failures.ts";
import { readScenario, runScenario, scenario, writeScenario } from "../../../sim/index.ts";
import { uncheckedResultsIn } from "../../../sim/run/results/unchecked.ts";
import { expectToCatch, patch } from "../../support/ties/ties.ts";

const ACCEPTANCE = "core/server/data-loss/acceptance.js";
const wipe = (host) => faultAt(600, { kind: "loseDisk", host, down: 20 });
const lose = (host, files) => faultAt(600, { kind: "loseFiles", host, files, down: 20 });
const MAJORITY = [wipe("server2"), wipe("server3")];
const LAGGING = crashAt(300, "server1", { down: 400 });

function losing(faults, more = {}) {
  const steps = [200, 400, 450].map((at) => ({ at, op: "create", path: `/n${at}` }));
  const ensemble = { recoverFromBestCopy: true, syncLimit: 2 };
  return scenario({
    ensemble,
    clients: [clientAt("server3", steps)],
    faults,
    calmAt: 2500,
    phases: ["quorum"],
    ...more,
  });
}
const lostCommits = ({ waived }) => waived.givesUp.filter(({ what }) => what === "durability");

test("an accepted loss that gives up no committed write leaves the clients' results checked, even in a strict run", () => {
  const faults = [lose("server2", "logs"), lose("server3", "snapshots")];
  for (const given of [losing(MAJORITY), losing(faults, { strict: true })]) {
    const report = runScenario(given);
    expect([report.violation, lostCommits(report), report.marks.has("loss accepted")]).toEqual([undefined, [], true]);
    expect([...report.premises.keys()]).toContain("C8");
    expect(uncheckedResultsIn(report.uncheckedSteps)).toBeUndefined();
  }
});

test("writes that only damaged voters had are waived as lost, unless the run is strict", () => {
  const report = runScenario(losing([LAGGING, ...MAJORITY]));
  expect(report.violation).toBeUndefined();
  expect(lostCommits(report)).toMatchObject([{ because: expect.stringContaining("recoverFromBestCopy") }]);
  expect(runScenario(losing([LAGGING, ...MAJORITY], { strict: true })).violation?.invariant).toBe("D1");
});

test("a first start without the observer accepts no loss", () => {
  const { violation, marks } = runScenario(losing([crashAt(0, "server4", { down: 2400 })], { observers: 1 }));
  expect([violation, marks.has("loss accepted")]).toEqual([undefined, false]);
});

test("the command of a wait also reaches a damaged voter that does not know the pending reconfig", () => {
  const given = readScenario(textOf("damaged-voter-lacks-a-pending-reconfig"));
  const repaired = [];
  runScenario(given, {
    budget: { givesUp: [{ what: "durability", because: "an operator accepts a loss", hosts: [] }] },
    attach(world) {
      world.at(given.calmAt + 2000, () => {
        const { actor, disk, clock } = world.host("server1");
        const copy = parseCopy(/--copy (\S+)/.exec(actor.waiting.command)[1]);
        disk.put(ACCEPT_LOSS_REQUEST, Buffer.from(lossRequest(Math.floor(clock.wall(world.now)), copy)));
        world.hear({ onMark: (host, mark) => void (mark === "repairFinished" && repaired.push(host)) });
      });
    },
  });
  expect(repaired).toEqual(["server2"]);
});

test("each condition of an accepted loss can fail", { timeout: 300_000 }, () => {
  const shortened = [lose("server2", "newestLog"), lose("server3", "newestLog")];
  const rolling = { config: { txnLogSizeLimit: 1 } };
  const trials = {
    "a voter is down": [
      losing([crashAt(500, "server1", { down: 1900 }), ...shortened], rolling),
      patch(
        "R5",
        "core/server/data-loss/situation.js",
        "this.voterCopies.length === this.view.voters().length",
        "true",
      ),
    ],
    "the undamaged voters are a quorum": [
      losing([crashAt(0, "server4", { down: 2400 })], { observers: 1 }),
      {
        violates: "R5",
        edits: [
          { file: "core/server/data-loss/table.js", find: '=== "members" && «s.hasHeardAll»', replace: "false" },
          { file: ACCEPTANCE, find: "|| «mayElectWithNewVoters(s)»", replace: "false" },
        ],
      },
    ],
    "the undamaged copy is given up": [
      losing([crashAt(420, "server1", { down: 300 }), ...shortened, lose("server3", "newestLog")], rolling),
      {
        violates: "R5",
        edits: [
          {
            file: ACCEPTANCE,
            find: "best?.zxid !== 0 || mayBeEmpty ? best : undefined",
            replace: "best && voterCopies.find(({ id }) => id === 3)",
          },
          {
            file: "core/storage/member/epochs.js",
            find: "Math.max(1, this.current, epochOf(last))",
            replace: "this.accepted",
          },
        ],
      },
    ],
    "a voter is down, where a lost disk waives most invariants": [
      losing([crashAt(500, "server1", { down: 1900 }), wipe("server2"), shortened[1]], {
        config: { ...rolling.config, reconfigEnabled: true },
      }),
      patch(
        "R5",
        "core/server/data-loss/situation.js",
        "this.voterCopies.length === this.view.voters().length",
        "true",
      ),
    ],
    "a voter does not rejoin after commits are lost": [
      losing([LAGGING, ...MAJORITY]),
      patch(
        "R5",
        "core/server/data-loss/screening.js",
        "if («isExcluded(s, peer)»)",
        "s.view.myId === 3 && s.needsRepair",
      ),
    ],
    "a member continues without its logs": [
      losing(
        [1, 2, 3].map((id) => lose(`server${id}`, "logs")),
        { config: { snapCount: 2 } },
      ),
      patch("R5", "core/server/data-loss/missing-logs.js", "missingLogs === undefined", "true"),
    ],
    "the leader keeps no record": [
      losing([LAGGING, ...MAJORITY]),
      patch("R5", "core/server/data-loss/loss-report.js", "&& «needsProxyVotes(s, vote)»", "false"),
    ],
    "an ordinary election is recorded": [
      losing([]),
      patch("R5", "core/server/data-loss/loss-report.js", "&& «needsProxyVotes(s, vote)»", "true"),
    ],
    "the setting is off": [
      losing(MAJORITY, { ensemble: {} }),
      patch("R5", "core/server/data-loss/rejoin.js", "ensemble.recoverFromBestCopy === true", "true"),
    ],
    "the member does not report the loss": [
      losing(shortened),
      patch("R1", "core/server/data-loss/rejoin.js", 'cx.facts.mark?.("lossAccepted")', "undefined"),
    ],
    "no loss is accepted": [losing(shortened), patch("L1", ACCEPTANCE, "?? «unattendedCopy(s)»", "undefined")],
  };
  expectToCatch(Object.entries(trials).map(([name, [one, bug]]) => ({ name, text: writeScenario(one), bug })));
});
