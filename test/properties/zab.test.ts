/** The situations that the claims of the Zab paper are about, with the ids of the invariants that `explore` checks. */
import { expect, test } from "vitest";
import * as zk from "../../core/client/operations.ts";
import { packZxid } from "../../core/base/zxid.ts";
import { nameOf } from "../../sim/base/names.ts";
import { Scene } from "./scene.ts";

test("a leader that is cut off commits nothing (Q1, ZOOKEEPER-1675), and steps down by itself", () => {
  const scene = Scene.started();
  const old = scene.leader;
  const client = scene.client(old);
  scene.do(client, zk.create("/a", "1"));
  scene.ensemble.isolate(old);
  const lost = client.ask(zk.setData("/a", "2"));
  scene.until(() => lost.settled);
  expect(lost.error).toBe("CONNECTIONLOSS");
  expect(scene.ensemble.leader()).not.toBe(old);
  scene.ensemble.heal();
  scene.settle();
  expect(scene.isOne()).toBe(true);
  expect(scene.dataOn(old, "/a")).toBe("1");
  expect(scene.violations).toEqual([]);
});

test("what was acknowledged survives the loss of power of all servers at once (D1, D4)", () => {
  const scene = Scene.started();
  const client = scene.client();
  for (let i = 0; i < 20; i++) scene.do(client, zk.create(`/n${i}`, String(i)));
  for (const name of scene.ensemble.names) scene.ensemble.crash(name, "nothing");
  scene.ensemble.start();
  scene.settle();
  for (const name of scene.ensemble.names) expect(scene.dataOn(name, "/n19")).toBe("19");
  expect(scene.violations).toEqual([]);
});

test("a leader that dies after a follower has its proposal: the txn happened, or it did not, on all servers alike", () => {
  const outcomes = new Set<string>();
  for (let seed = 1; seed <= 12; seed++) {
    const scene = Scene.started({ seed });
    const { leader } = scene;
    const client = scene.client(leader);
    scene.do(client, zk.create("/a", "1"));
    const [near] = scene.followers;
    // Some die before the proposal has left, some after one has it, some after both have.
    if (seed % 3 > 0) scene.ensemble.partition([[leader], seed % 3 === 1 ? [near!] : scene.followers], 60);
    const lost = client.ask(zk.setData("/a", "2"));
    scene.pass(seed % 2 === 0 ? 1 : 30);
    scene.ensemble.crash(leader, seed % 2 === 0 ? "nothing" : "everything");
    scene.until(() => lost.settled);
    scene.ensemble.heal();
    scene.ensemble.start();
    scene.settle();
    scene.until(() => scene.isOne());
    outcomes.add(`${scene.dataOn(leader, "/a")} ${lost.error ?? "acknowledged"}`);
    expect(scene.violations).toEqual([]);
  }
  expect(outcomes).toContain("1 CONNECTIONLOSS");
  expect([...outcomes].filter((outcome) => outcome.startsWith("2")).length).toBeGreaterThan(0);
  expect(outcomes).not.toContain("1 acknowledged");
});

test("a voter that promised a later epoch than its leader's comes to follow it all the same (L1)", () => {
  const scene = Scene.started();
  const [away] = scene.followers;
  scene.ensemble.crash(away!);
  const host = scene.ensemble.host(away!);
  const file = host.disk.file("data/version-2/acceptedEpoch")!;
  file.truncate(0);
  file.append(Uint8Array.from("9", (digit) => digit.charCodeAt(0)));
  file.sync();
  scene.ensemble.start(away!);
  scene.settle();
  expect(scene.ensemble.roles.of(scene.leader).epoch).toBeGreaterThanOrEqual(9);
});

test("whoever has committed txns leads, not who has the longer history (ZOOKEEPER-335)", () => {
  const scene = Scene.started();
  const old = scene.leader;
  const client = scene.client(old);
  scene.do(client, zk.create("/a", "1"));
  scene.ensemble.isolate(old);
  for (let i = 0; i < 10; i++) client.ask(zk.setData("/a", `alone ${i}`));
  scene.until(() => scene.ensemble.leader() !== undefined && scene.ensemble.leader() !== old);
  const other = scene.client(...scene.followers.filter((name) => name !== old), scene.leader);
  scene.do(other, zk.setData("/a", "agreed"));
  // The one with the long history and one of the others are all there is.
  const gone = scene.leader;
  scene.ensemble.crash(gone);
  scene.ensemble.heal();
  scene.settle(scene.ensemble.names.filter((name) => name !== gone));
  expect(scene.leader).not.toBe(old);
  expect(scene.dataOn(old, "/a")).toBe("agreed");
  expect(scene.violations).toEqual([]);
});

test("five servers serve with any two gone, and with three gone nobody commits", () => {
  const scene = Scene.started({ servers: 5 });
  scene.ensemble.crash(nameOf(5));
  scene.ensemble.crash(nameOf(4));
  const three = scene.ensemble.names.slice(0, 3);
  scene.settle(three);
  const client = scene.client(...three);
  scene.do(client, zk.create("/a", "1"));
  scene.ensemble.crash(scene.leader);
  scene.until(() => scene.ensemble.serving().length === 0, "the end of service");
  scene.pass(2000);
  expect(scene.ensemble.leader()).toBeUndefined();
  scene.ensemble.start();
  scene.settle();
  expect(scene.violations).toEqual([]);
});

test("observers hear of everything and decide nothing (Q1)", () => {
  const scene = Scene.started({ servers: 3, observers: 2 });
  const client = scene.client("server4", "server5");
  scene.do(client, zk.create("/a", "1"));
  scene.until(() => scene.isOne());
  expect(scene.dataOn("server5", "/a")).toBe("1");
  for (const voter of scene.followers) scene.ensemble.crash(voter);
  const lost = client.ask(zk.setData("/a", "2"));
  scene.until(() => lost.settled || scene.ensemble.serving().length === 0);
  scene.pass(1000);
  expect(lost.value).toBeUndefined();
  expect(scene.dataOn("server5", "/a")).toBe("1");
  expect(scene.violations).toEqual([]);
});

test("an epoch that has run out of zxids is followed by another, without a hole (ZOOKEEPER-1277)", () => {
  const scene = Scene.started({ ensemble: { initialCounter: 0xffff_fff8 } });
  const { epoch } = scene.ensemble.roles.of(scene.leader);
  const client = scene.client();
  let written = 0;
  for (let i = 0; written < 12 && i < 40; i++) {
    const pending = client.ask(zk.create(`/n${i}`, null));
    scene.until(() => pending.settled);
    if (pending.error === undefined) written++;
  }
  expect(written).toBe(12);
  expect(scene.ensemble.roles.of(scene.leader).epoch).toBeGreaterThan(epoch);
  expect(scene.checkers.commits.newest).toBeGreaterThan(packZxid(epoch + 1, 0));
  scene.until(() => scene.isOne());
  expect(scene.violations).toEqual([]);
});
