import { expect, test } from "vitest";
import { isExpiring, RESOURCES, ResourceWarnings } from "../../../core/server/monitoring/resources.ts";
import { SequenceWarnings } from "../../../core/server/monitoring/sequence-counters.ts";
import { SHORTAGES } from "../../support/shortages.ts";

test.each(RESOURCES)(
  "$name: the warning begins at the threshold, and is repeated once an hour",
  ({ name, warning }) => {
    const [warnings, sequences, logged] = [new ResourceWarnings(), new SequenceWarnings(), []];
    for (let minute = 0; minute < 200; minute++) {
      const status = SHORTAGES[name][Number(minute >= 5 && minute < 100)];
      const facts = { log: (level, message) => logged.push(`${minute} ${level} ${message}`) };
      warnings.tick(facts, minute * 60_000, status);
      sequences.tick(facts, minute * 60_000, status.state.tree);
    }
    expect(logged).toEqual([`5 warn ${warning}`, `65 warn ${warning}`]);
  },
);

test("a certificate for one day counts as expiring only after its usual time of renewal", () => {
  expect([8, 5, -1].map((hours) => isExpiring({ left: hours * 3_600_000, lifetime: 86_400_000 }))).toEqual([
    false,
    true,
    true,
  ]);
});
