/** Every saved failure comes back when its fix is undone. */
import { test } from "vitest";
import { expectToCatch } from "../../support/ties/ties.ts";
import { FALSE_ALARMS } from "./false-alarms.ts";
import { FOUND_BUGS } from "./found-bugs.ts";
import { expectToPass, textOf } from "./saved-failures.ts";

test.each(Object.entries(FALSE_ALARMS))("the saved false alarm %s passes", (name, tie) => expectToPass(name, tie));

test.each([
  ["bug", FOUND_BUGS],
  ["false alarm", FALSE_ALARMS],
])("every saved %s comes back when its fix is undone", { timeout: 600_000 }, (_, ties) =>
  expectToCatch(Object.entries(ties).flatMap(([name, { bug }]) => (bug ? { name, text: textOf(name), bug } : []))),
);
