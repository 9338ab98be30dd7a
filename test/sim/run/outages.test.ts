/** The scenarios of examples/outages. test/interop/replay-real.interop.ts runs them on real servers. */
import fs from "node:fs";
import { expect, test } from "vitest";
import { readScenario, runScenario } from "../../../sim/index.ts";
import { sized } from "../../support/size.ts";

const FOLDER = new URL("../../../examples/outages/", import.meta.url);

const withoutFirstFault = (outage) => ({ ...outage, faults: outage.faults.slice(1) });
function withCleanShutdown(outage) {
  const [broker] = outage.clients;
  const steps = broker.steps.map((step) => (step.op === "abandon" ? { ...step, op: "closeSession" } : step));
  return { ...outage, clients: [{ ...broker, steps }] };
}
const WITHOUT_CAUSE = {
  "election-port-unreachable": [withoutFirstFault, "expects none within 1700 ms"],
  "registration-lost-after-restart": [withCleanShutdown, "expects NODEEXISTS"],
  "watch-lost-with-session": [withoutFirstFault, "gets NodeDeleted"],
};

test.each(fs.readdirSync(FOLDER))("%s shows its symptom, and fails without its cause", (file) => {
  const outage = readScenario(fs.readFileSync(new URL(file, FOLDER), "utf8"));
  const [removeCause, failure] = WITHOUT_CAUSE[outage.name];
  for (let seed = 1; seed <= sized(2, 20); seed++) {
    expect(runScenario({ ...outage, seed }, { requireFaults: true }).violation).toBeUndefined();
    expect(runScenario(removeCause({ ...outage, seed })).violation?.what).toContain(failure);
  }
});
