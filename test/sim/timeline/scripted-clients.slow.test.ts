/** The run and the manual say where a scenario's clients differ from a real library. */
import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { findScenario } from "../../../scenarios/catalogue.ts";
import { crashAt } from "../../../sim/faults/records.ts";
import { runScenario, scenario, timelineOf } from "../../../sim/index.ts";
import { EventLog } from "../../../sim/timeline/event-log.ts";
import { ROOT } from "../../support/project.ts";

const read = (at, more) => ({ at, op: "exists", path: "/", ...more });

/** There is no quorum from 0.5 s to 6.5 s. */
function verdictOf(client, readOnlyModeEnabled = true) {
  const given = scenario({
    config: { readOnlyModeEnabled },
    clients: [{ readOnly: true, sessionTimeout: 1000, ...client }],
    faults: [crashAt(500, "followers", { down: 6000 })],
    calmAt: 10_000,
    phases: [],
  });
  return timelineOf(given).verdict.join("\n");
}

test.each([false, true])("a run counts the steps that waited at a read-only server (library: %s)", (library) => {
  const steps = [read(300), read(1500), read(5500), read(9500)];
  expect(verdictOf({ library, steps })).toContain("2 steps of client1 waited for a quorum");
});

test("the note explains a read that missed its time limit", () => {
  expect(verdictOf({ steps: [read(5500, { within: 100 })] })).toMatch(/within.*1 step of client1 waited/s);
});

test("there is no note unless a step was due at a read-only server", () => {
  expect(verdictOf({ steps: [read(300), read(9500)] })).not.toContain("waited");
  expect(verdictOf({ steps: [read(5500)] }, false)).not.toContain("waited");
});

test("the manual has the number of sessions that data-center-outage loses with each kind of client", () => {
  const incident = findScenario("data-center-outage").scenario;
  const lostBy = (clients) => {
    const log = new EventLog();
    const { violation } = runScenario({ ...incident, clients }, { attach: log.attach, listeners: [log] });
    expect(violation).toBeUndefined();
    return log.expiredAt.size;
  };
  const scripts = lostBy(incident.clients);
  const library = lostBy(
    incident.clients.map(({ sessionTimeout, pipeline, steps }) => ({ sessionTimeout, pipeline, steps, library: true })),
  );
  const page = fs.readFileSync(path.join(ROOT, "docs/simulator/scenarios.md"), "utf8").replaceAll("\n", " ");
  expect(page).toContain(`loses ${scripts} sessions with scripts, and all ${library} with Vivarium's client`);
});
