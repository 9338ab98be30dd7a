import { expect, test } from "vitest";
import { type MemberReply, reportEnsemble } from "../../../cli/status/table.ts";

type Partly = Partial<MemberReply>;

const serving = (mode: string, zxid: string, connections = 1): Partly => ({
  answer: `Zookeeper version: 3.9.4\nConnections: ${connections}\nOutstanding: 0\nZxid: ${zxid}\nMode: ${mode}\n`,
});
const failing = (line: string): Partly => ({ answer: `${line}\n`, failure: line });
const NOT_SERVING = failing("This ZooKeeper instance is not currently serving requests");
const LEADER = serving("leader", "0x200000010");

const report = (...replies: Partly[]) =>
  reportEnsemble(
    replies.map((reply, i) => ({ address: `zk${i + 1}:2181`, answer: "", notices: [], hints: [], ...reply })),
  );
const lags = (...replies: Partly[]): string[] =>
  report(...replies)
    .table.slice(1)
    .map((row) => row.split(/ +/)[3]);

test("status table: has each member's role, zxid, lag and clients, without the connection that asks", () => {
  expect(report(serving("follower", "0x200000004", 13), LEADER, serving("observer", "0x200000010", 0))).toEqual({
    table: [
      "MEMBER    ROLE      ZXID         LAG  CLIENTS",
      "zk1:2181  follower  0x200000004  12   12",
      "zk2:2181  leader    0x200000010  0    0",
      "zk3:2181  observer  0x200000010  0    0",
    ],
    remarks: [],
    isHealthy: true,
  });
});

test("status table: a member that does not serve has its reason, and no numbers", () => {
  const { table, remarks, isHealthy } = report(
    LEADER,
    { failure: "the server closed the connection", hints: ["it may be at maxCnxns"] },
    { ...NOT_SERVING, notices: ["Waiting: for an election.", "Name: electing"] },
    NOT_SERVING,
    failing("srvr is not executed because it is not in the whitelist."),
    serving("leaderelection", "0x200000010"),
  );
  expect(table).toEqual([
    "MEMBER    ROLE    ZXID         LAG  CLIENTS  PROBLEM",
    "zk1:2181  leader  0x200000010  0    0",
    "zk2:2181  -       -            -    -        the server closed the connection",
    "zk3:2181  -       -            -    -        not serving (electing)",
    "zk4:2181  -       -            -    -        not serving",
    "zk5:2181  -       -            -    -        srvr is not executed because it is not in the whitelist.",
    "zk6:2181  -       -            -    -        not serving (mode leaderelection)",
  ]);
  expect(remarks).toEqual([
    "zk2:2181: it may be at maxCnxns",
    "zk3:2181: Waiting: for an election.",
    "zk3:2181: Name: electing",
  ]);
  expect(isHealthy).toBe(false);
});

test.each([
  ["is ahead of the leader's answer", "0x200000011", "0"],
  ["has no transaction of the leader's epoch", "0x100000020", "-"],
  ["has an inexact zxid", "0xffffffffffffffff", "-"],
  ["has no zxid", "", "-"],
])("status table: the lag of a follower that %s", (_, zxid, lag) => {
  const replies = [LEADER, serving("follower", zxid)];
  expect([lags(...replies), report(...replies).isHealthy]).toEqual([["0", lag], true]);
});

test("status table: without the leader, members serve with an unknown lag", () => {
  const replies = [serving("follower", "0x200000001"), serving("follower", "0x200000002")];
  expect(lags(...replies)).toEqual(["-", "-"]);
  expect(report(...replies)).toMatchObject({ isHealthy: true, remarks: [expect.stringContaining("no leader")] });
});

test.each([
  ["leader", "0x200000001", ["-", "-"], "zk2:2181 also answers as a leader"],
  ["standalone", "0x200000001", ["0", "-"], "is not a member of an ensemble"],
  ["read-only", "0x200000001", ["0", "-"], "serves only read-only clients"],
  ["follower", "0x300000001", ["0", "-"], "zk2:2181 follows a leader of a later epoch"],
])("status table: a leader beside a %s at %s is no healthy ensemble", (mode, zxid, lag, problem) => {
  const { table, isHealthy } = report(LEADER, serving(mode, zxid));
  expect([lags(LEADER, serving(mode, zxid)), isHealthy]).toEqual([lag, false]);
  expect(table.join("\n")).toContain(problem);
});

test("status table: a warning is kept, and is no failure", () => {
  expect(report({ ...LEADER, notices: ["Warning: the tree is full."] }, serving("follower", "0x0"))).toMatchObject({
    remarks: ["zk1:2181: Warning: the tree is full."],
    isHealthy: true,
  });
});

test("status table: no text drives the terminal", () => {
  const text = "\u001b[2J\u202e";
  const { table, remarks } = report({ ...failing(text), address: text, hints: [text] }, serving(text, text), {
    ...NOT_SERVING,
    notices: [`Name: ${text}`],
  });
  for (const line of [...table.slice(1), ...remarks]) expect(line).toMatch(/^[ -~]*\\u001b\[2J\\u202e[ -~]*$/);
});
