/** The guards about session passwords report each of these bugs, in a scenario that passes without it. */
import { expect, test, vi } from "vitest";
import { isSamePassword, publicPassword } from "../../../core/session/password.ts";
import { PasswordChange } from "../../../core/session/password-change.ts";
import { SessionPasswords } from "../../../core/zab/passwords.ts";
import { findScenario } from "../../../scenarios/catalogue.ts";
import { crashAt } from "../../../sim/faults/records.ts";
import { scenario } from "../../../sim/index.ts";
import { around, violationWith } from "../../support/planted-bugs.ts";

const RESTARTS = findScenario("sessions-outlive-a-change-of-passwords").scenario;
const PROBED = scenario({ probes: ["resume"], failFast: true });
/** All servers lose their key before the probe's session begins, and keep the file `secretPasswords`. */
const AFTER_LOSS = { ...PROBED, passwords: { keyLostOneIn: 1 }, faults: [crashAt(500, "servers", { down: 50 })] };

test.each([
  [
    "issues public passwords",
    "E4",
    PROBED,
    around(SessionPasswords, "of", (_of, _self, session) => publicPassword(session)),
  ],
  [
    "also accepts the public password",
    "E4",
    PROBED,
    around(
      SessionPasswords,
      "matches",
      (matches, _self, session, given) => matches(session, given) || isSamePassword(publicPassword(session), given),
    ),
  ],
  [
    "never forgets an obstacle",
    "E4",
    { ...RESTARTS, probes: ["resume"] },
    around(SessionPasswords, "lead", (lead, self, cx, facts, then) => {
      self.hear = () => false;
      lead(cx, { ...facts, heard: facts.heard.filter(([, obstacle]) => obstacle !== undefined) }, then);
    }),
  ],
  [
    "issues public passwords after the loss of its key",
    "E4",
    AFTER_LOSS,
    around(SessionPasswords, "of", (_of, _self, session) => publicPassword(session)),
  ],
  [
    "refuses the passwords of a key that has replaced a lost one",
    "E2",
    AFTER_LOSS,
    around(SessionPasswords, "matches", () => false),
  ],
  ["refuses public passwords at once after a change", "E2", RESTARTS, around(PasswordChange, "concerns", () => false)],
  [
    "does not take a lost key from its learners",
    "E2",
    { ...RESTARTS, passwords: { keyLostOneIn: 3 }, faults: [crashAt(500, "servers", { down: 50 })] },
    around(SessionPasswords, "lead", (lead, _self, cx, facts, then) => lead(cx, { ...facts, offers: [] }, then)),
  ],
])("a server that %s violates %s", (_, invariant, given, bug) => {
  const violationOf = (seed: number) => {
    vi.restoreAllMocks();
    return violationWith(bug, { ...given, seed });
  };
  const seed = Array.from({ length: 40 }, (_one, i) => 1 + i).find(violationOf);
  expect(seed && violationOf(seed)).toMatchObject({ invariant });
});
