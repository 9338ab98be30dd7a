/** The fault `late`: which events it delays, and which orders of the host contract it keeps. */
import { expect, test } from "vitest";
import type { ConnId, Context, DirectoryName, FileName } from "../../../core/actor.ts";
import { faultAt, reset } from "../../../sim/faults/records.ts";
import type { Fault } from "../../../sim/index.ts";
import { Simulator } from "../../../sim/index.ts";
import { idle } from "../../../core/own-actor.ts";
import { ascii } from "../../support/bytes.ts";
import { pair } from "../../support/pair.ts";

const FIRST = 1 as ConnId;
const late = (host: string, event: "close" | "dial" | "disk", lasts = Infinity): Fault => ({
  kind: "late",
  host,
  event,
  by: 25,
  lasts,
});

/** The connections' beginnings and ends at `host`. With `closeAt`, it closes its first connection then. */
function eventsAt(host: string, faults: Record<number, Fault>, closeAt?: number): string[] {
  const { world, log } = pair(Object.entries(faults).map(([at, fault]) => faultAt(Number(at), fault)));
  if (closeAt !== undefined) world.at(closeAt, () => world.host(host).run((cx) => cx.close(FIRST)));
  world.run({ until: 90 });
  return log.filter((line) => line.includes(host) && /accepted|connected|closed/.test(line));
}

test.each<[string, Record<number, Fault>, number | undefined, string]>([
  ["a reset", { 35: reset("client", "server") }, undefined, "reset"],
  ["its own close", {}, 35, "local"],
  ["a reset, which it gets once although it closes the connection too", { 35: reset("client", "server") }, 50, "reset"],
])("late close: a server accepts the next connection before it is told of %s", (_, faults, closeAt, cause) => {
  expect(eventsAt("server", { 5: late("server", "close"), ...faults }, closeAt)).toEqual([
    "0 server accepted 1",
    "40 server accepted 2",
    `60 server closed 1 ${cause}`,
  ]);
});

test("late close: a heal ends it", () => {
  const faults = { 5: late("server", "close"), 20: { kind: "heal" }, 35: reset("client", "server") } as const;
  expect(eventsAt("server", faults)).toContain("35 server closed 1 reset");
});

test("late dial: a success and a refusal are late, and a dial that was given up never succeeds", () => {
  const dial = { 0: late("client", "dial") };
  expect(eventsAt("client", dial)).toEqual(["25 client connected 1"]);
  const refuse = { kind: "refuse", host: "server", how: "refused", lasts: 20 } as const;
  expect(eventsAt("client", { ...dial, 1: reset("client", "server"), 20: refuse }).slice(1, 2)).toEqual([
    "55 client closed 2 refused",
  ]);
  expect(eventsAt("client", dial, 12)).toEqual(["37 client closed 1 local", "65 client connected 2"]);
});

test("late disk: outcomes of other files overtake a late one, and those of its file and directory do not", () => {
  const world = new Simulator({ seed: 1, faults: [faultAt(1, late("one", "disk", 2))] });
  const heard: string[] = [];
  const onDiskDone = (_: Context, op: number): void => void heard.push(`${op} at ${Math.floor(world.now / 1000)}`);
  const host = world.addHost({ name: "one", boot: () => ({ ...idle, onDiskDone }) });
  const write = (cx: Context, name: string): void => {
    cx.append(`data/version-2/${name}` as FileName, ascii("x"));
    cx.sync(`data/version-2/${name}` as FileName);
  };
  host.start();
  world.at(1, () => host.run((cx) => write(cx, "a")));
  world.at(5, () => host.run((cx) => write(cx, "a")));
  world.at(7, () => host.run((cx) => write(cx, "b")));
  world.at(9, () => host.run((cx) => cx.syncDirectory("data/version-2" as DirectoryName)));
  world.run({ until: 50 });
  expect(heard).toEqual(["3 at 7", "1 at 26", "2 at 26", "4 at 26"]);
});
