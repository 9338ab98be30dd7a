/** The table of core/server/data-loss, in every combination of volumes and every order of hearing. */
import { expect, test } from "vitest";
import { RULES } from "../../../../core/server/data-loss/table.ts";
import { WAITS } from "../../../../core/server/data-loss/waits.ts";
import { sample } from "../../../support/size.ts";
import { check, combinations, UNDETECTED } from "./enumeration.ts";

const ALL = [...combinations()];
/** The other tests of this folder have these rows. They need a reconfiguration, five voters, a mount, a removal, a leader that draws its identity late, or a member that stops again. */
const ELSEWHERE = [
  "configDropped",
  "emptiedBesideOtherData",
  "otherEnsemble",
  "pendingConfig",
  "leaderUnknown",
  "leaderConfigOlder",
  "lostEpochs",
  "logsAppeared",
  "chosenAbsent",
  "observerApart",
];
/** The short size always has these volumes, which reach the rarest rows. */
const RARE = ["empty,empty,empty", "empty,empty,other without data", "seeded current,older,older"];

function violations(some, seen = new Set<string>()): string[] {
  return some.flatMap((combination) => {
    try {
      return (check(combination, seen), []);
    } catch (error) {
      return [`${JSON.stringify(combination)}: ${error.message}`];
    }
  });
}

test(
  "no write is given up without an operator, no two members contradict each other, and a command ends each wait",
  { timeout: 3_600_000 },
  () => {
    const seen = new Set<string>();
    expect(
      violations([...sample(ALL, 97), ...ALL.filter(({ voters }) => RARE.includes(voters.join()))], seen).slice(0, 5),
    ).toEqual([]);
    const names = [RULES, WAITS, UNDETECTED].flatMap((table) => Object.keys(table));
    expect(names.filter((name) => !seen.has(name)).sort()).toEqual(ELSEWHERE.toSorted());
  },
);
