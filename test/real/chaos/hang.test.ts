/** The watches that chaos tracks for each connection, and the report of a hang. */
import { expect, test } from "vitest";
import { Code } from "../../../core/protocol/codes.ts";
import { EventType, Xids } from "../../../core/protocol/headers.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { describeWaiting } from "../../../real/chaos/hang.ts";
import { Watches } from "../../../real/chaos/watches.ts";
import type { Tappable, TappedEnd } from "../../../sim/wire/tap.ts";
import type { Field } from "../../../sim/probes/jute.ts";
import { sized } from "../../../sim/probes/jute.ts";

/** A connection after its handshake. A frame is given as its fields. */
function connection() {
  const near = { host: { name: "client1" }, to: "server1:2181", port: "client", peer: undefined };
  const far = { host: { name: "server1" }, to: "server1:2181", port: "client", peer: near };
  let tap: Parameters<Tappable["overhear"]>[0];
  const watches = new Watches({ overhear: (given) => ((tap = given), () => {}), standing: () => [near, far] });
  const send = (side: TappedEnd, ...fields: Field[]) => {
    const bytes = sized(fields);
    tap(side, "", bytes, 0, bytes.length);
  };
  for (const side of [near, far]) send(side, 0);
  return {
    ask: (op: number, err: number, ...fields: Field[]) => {
      send(near, 1, op, ...fields);
      send(far, 1, 0, 0, err);
    },
    event: (type: number, path: string) => send(far, Xids.notification, 0, 0, 0, type, 3, path),
    waiting: () => watches.of("client1").map(({ kind, path }) => `${kind} ${path}`),
  };
}

test("hang reports track a watch from its reply until it fires or is removed", () => {
  const { ask, event, waiting } = connection();
  ask(OpCode.exists, Code.NONODE, "/absent", true);
  ask(OpCode.getData, Code.NONODE, "/refused", true);
  ask(OpCode.getData, Code.OK, "/unwatched", false);
  ask(OpCode.getData, Code.OK, "/a", true);
  ask(OpCode.getChildren, Code.OK, "/a", true);
  ask(OpCode.addWatch, Code.OK, "/a", 0);
  expect(waiting()).toEqual(["data /absent", "data /a", "children /a", "persistent /a"]);
  event(EventType.nodeDataChanged, "/a");
  ask(OpCode.removeWatches, Code.OK, "/absent", 2);
  expect(waiting()).toEqual(["children /a", "persistent /a"]);
  event(EventType.nodeDeleted, "/a");
  expect(waiting()).toEqual(["persistent /a"]);
});

test("hang reports also track watches that are re-registered after a reconnect", () => {
  const { ask, waiting } = connection();
  ask(OpCode.setWatches, Code.OK, 0, 0, 1, "/data", 0, 1, "/parent");
  expect(waiting()).toEqual(["data /data", "children /parent"]);
});

test("a hang report lists the owners of a watched node's children, and escapes control characters", () => {
  const owners = new Map([
    ["/q/a", "0x1"],
    ["/q/b", "0x2"],
    ["/quiet", "0x1"],
  ]);
  const watches = [
    { kind: "children", path: "/q" },
    { kind: "data", path: "/x\n" },
  ] as const;
  expect(
    describeWaiting("client1", watches, owners, [{ id: 1n, client: "client2", server: "server1", timeout: 1 }]),
  ).toEqual([
    "client1 watches the children of /q",
    "  /q/a is owned by client2 (session 0x1)",
    "  /q/b is owned by no connected client (session 0x2)",
    "client1 watches /x\\u000a, which no session owns",
  ]);
  expect(describeWaiting("client1", [], owners, [])).toEqual(["client1 has no watch"]);
});
