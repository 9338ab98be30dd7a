import { expect, test } from "vitest";
import { StepLog } from "../../../real/chaos/steps.ts";

test.each([
  ["getACL /a", { op: "getACL", path: "/a", says: "getACL /a:" }],
  ["getEphemerals ", { op: "getEphemerals", path: "", says: "getEphemerals" }],
  ["getEphemerals null", { op: "getEphemerals", path: "", says: "getEphemerals" }],
  ["multi", { op: "multi", path: "", says: "multi" }],
])("steps: the reply to %j is a step", (request, step) => {
  const log = new StepLog();
  log.add("client1", `${request}: done, zxid 1:2`, 0, 0);
  expect(log.steps).toMatchObject([step]);
});
