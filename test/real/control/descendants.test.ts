import { expect, test } from "vitest";
import type { ProcessRow } from "../../../real/control/descendants.ts";
import { Descendants, processTable, readPs } from "../../../real/control/descendants.ts";
import { has } from "../../support/features.ts";

const row = (pid: number, parent: number, group: number, session: number, started = "early"): ProcessRow => ({
  pid,
  parent,
  group,
  session,
  started,
});
const STRANGERS = [row(1, 0, 1, 1), row(5, 1, 5, 5), row(50, 5, 50, 50)];
const ROOT = row(10, 5, 10, 10);

test("a command's descendants are found across process groups and sessions, but not its parent or siblings", () => {
  const table = [...STRANGERS, row(8, 12, 8, 8), ROOT, row(11, 10, 11, 10), row(12, 11, 11, 10), row(13, 1, 13, 10)];
  expect(new Descendants(10).groupsIn(table)).toEqual([8, 10, 11, 13]);
});

test("a daemonized process and its children still count as descendants after its parent has exited", () => {
  const descendants = new Descendants(10);
  descendants.groupsIn([...STRANGERS, ROOT, row(20, 10, 20, 20)]);
  expect(descendants.groupsIn([...STRANGERS, row(21, 1, 20, 20)])).toEqual([20]);
});

test.each([
  ["between two scans", []],
  ["after the session was empty", [STRANGERS]],
  ["after its leader had left", [[...STRANGERS, row(11, 1, 10, 10)]]],
])("an unrelated process that reuses the command's pid %s is not a descendant", (_name, tables) => {
  const descendants = new Descendants(10);
  for (const table of [[...STRANGERS, ROOT], ...tables]) descendants.groupsIn(table);
  expect(descendants.groupsIn([...STRANGERS, row(10, 1, 10, 10, "late"), row(12, 10, 12, 10)])).toEqual([]);
});

test("the process table lists this process, whether read from /proc or from ps", () => {
  const isOwn = ({ pid }) => pid === process.pid;
  const own = processTable()!.find(isOwn);
  expect(own).toMatchObject({ parent: process.ppid });
  if (has("ps")) expect(readPs().find(isOwn)).toMatchObject({ parent: process.ppid, group: own!.group });
});
