/** The cost of a learner's work with many pending requests. */
import { expect, test } from "vitest";
import type { SessionId } from "../../../core/base/ids.ts";
import { secondsOf } from "../../support/seconds-of.ts";
import { revalidated } from "./scripted-leader.ts";
import { SESSION, follower } from "./learner-broadcast-setup.ts";

test("learner: matching a revalidation reply does not scan the other pending revalidations", () => {
  const { bench } = follower();
  const ids = Array.from({ length: 150_000 }, (_, i) => (SESSION + BigInt(i)) as SessionId);
  let valid = 0;
  bench.ask((cx, learner) => {
    for (const id of ids) learner.revalidate(cx, id, 4000, () => void valid++);
  });
  const answers = Buffer.concat(ids.map((id) => revalidated(id, true)));
  expect(secondsOf(() => bench.say(answers))).toBeLessThan(10);
  expect(valid).toBe(ids.length);
});
