/** Faults strike at the points of the protocol that they name: what is said between hosts, and how far a write has come. */
import * as v from "valibot";
import { expect, test } from "vitest";
import * as zk from "../../../core/client/operations.ts";
import { plain } from "../../../sim/base/schema.ts";
import type { Fault, ScheduledFault, When } from "../../../sim/index.ts";
import { scheduledFaultSchema, formatFault } from "../../../sim/faults/table.ts";
import { TestCluster } from "../../properties/test-cluster.ts";

const BREATH: Fault = { kind: "stepWall", host: "server1", by: 1 };

/** What is said on the quorum port and to clients, with a line where the fault strikes. */
function heardAround(when: When): string[] {
  const scene = new TestCluster({ faults: [{ when, fault: BREATH }] });
  const conversation = scene.listen("quorum", "client");
  scene.ensemble.world.hear({
    fact() {},
    struck: ({ kind }) => void (kind === "stepWall" && conversation.note("now")),
  });
  scene.ensemble.start();
  scene.settle();
  const client = scene.client(scene.followers[0]!);
  for (const path of ["/a", "/b", "/c"]) scene.do(client, zk.create(path));
  const at = conversation.lines.indexOf("-- now");
  return conversation.lines.slice(at - 1, at + 1);
}

test("a fault's packet trigger fires at the nth matching packet between the named hosts", () => {
  const [first] = heardAround({ says: "PROPOSAL", to: "server1", nth: 2 });
  // Both followers are sent it in one event.
  expect(first).toMatch(/^server\d -> server[12] {2}PROPOSAL 1:2 create/);
  expect(heardAround({ says: "UPTODATE", nth: 1 })[0]).toMatch(/UPTODATE$/);
  expect(heardAround({ says: "create /b", from: "client1", nth: 1 })[0]).toBe("client1 -> server1  create /b");
  expect(heardAround({ says: "create /c: done", nth: 1 })[0]).toMatch(/^server1 -> client1 {2}create \/c: done/);
});

/** A client of a follower asks for two nodes; what it hears of the second when `fault` strikes there. */
function secondWrite(write: "committed" | "applied" | "answered", fault: (server: string) => Fault): string {
  const scene = TestCluster.started();
  const [server] = scene.followers;
  const client = scene.client(server!);
  scene.ensemble.world.arm({ when: { client: client.name, nth: 2, write }, fault: fault(server!) });
  scene.do(client, zk.create("/a"));
  const pending = client.ask(zk.create("/b"));
  scene.until(() => pending.settled, "an answer");
  scene.until(() => scene.ensemble.names.every((name) => scene.ensemble.host(name).running), "a restart");
  scene.settle();
  expect(scene.violations).toEqual([]);
  scene.until(() => scene.ensemble.names.every((name) => scene.dataOn(name, "/b") === ""), "/b on every server");
  return pending.error ?? "done";
}

test("a fault triggered by a client's write can crash the server between the commit and the reply", () => {
  const crash = (host: string): Fault => ({ kind: "crash", host, seed: 1, down: 50 });
  expect(secondWrite("committed", crash)).toBe("CONNECTIONLOSS");
  expect(secondWrite("applied", crash)).toBe("CONNECTIONLOSS");
  // The kernel still sends what the process had handed to it, unless the connection breaks.
  expect(secondWrite("answered", crash)).toBe("done");
  const cut = (host: string): Fault => ({ kind: "cut", from: host, to: "client1", how: "reset" });
  expect(secondWrite("answered", cut)).toBe("CONNECTIONLOSS");
});

test("fault triggers print as text, survive JSON and list their hosts; an invalid one's error shows the syntax", () => {
  const points: readonly (readonly [When, string])[] = [
    [{ says: "PROPOSAL", from: "server1", to: "server3", nth: 1 }, 'after the 1st "PROPOSAL" from server1 to server3'],
    [{ says: "create /a", nth: 2 }, 'after the 2nd "create /a"'],
    [{ client: "client1", nth: 4, write: "applied" }, "as client1's 4th write is applied"],
  ];
  for (const [when, told] of points) {
    const scheduled: ScheduledFault = { when, fault: BREATH };
    expect(v.parse(scheduledFaultSchema, JSON.parse(JSON.stringify(scheduled, plain)))).toEqual(scheduled);
    expect(formatFault(scheduled)).toBe(`${told}, server1's wall clock is set forward by 1 ms`);
  }
  const refused = (when: unknown): string => {
    const issue = v.safeParse(scheduledFaultSchema, { when, fault: BREATH }).issues![0];
    return `${v.getDotPath(issue)}: ${issue.message}`;
  };
  expect(refused({ says: "PROPOSE", nth: 1 })).toMatch(
    /^when\.says: expected the beginning of a line of a transcript, like "PROPOSAL"/,
  );
  expect(refused({ client: "client1", nth: 1, write: "done" })).toBe(
    "when.write: expected one of committed, applied, answered",
  );
  expect(refused({ says: "PROPOSAL", nth: 0 })).toBe("when.nth: expected 1 or more");
});
