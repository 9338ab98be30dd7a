import { expect, test } from "vitest";
import type { SessionId } from "../../../core/base/ids.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { publicPassword } from "../../../core/session/password.ts";
import { ask, RawClient } from "../../support/raw-client.ts";
import { ScriptedServer } from "../../support/scripted-server.ts";
import type { ScriptedOptions } from "../../support/scripted-server.ts";

const READ_ONLY = { readOnly: true };

/** Led an ensemble, has a node and a session, and lost its quorum. */
function cutOff(options: Partial<ScriptedOptions> = {}): { server: ScriptedServer; session: SessionId } {
  const server = new ScriptedServer({ mode: "leader", ...options });
  const client = new RawClient(server.bench);
  client.created("/a", "kept");
  server.become("read-only");
  return { server, session: client.session };
}

test("read-only mode: only clients that allow read-only are accepted, and the connect response has the readOnly flag", () => {
  const { server } = cutOff();
  const writer = new RawClient(server.bench);
  expect([writer.welcome, writer.closed]).toEqual([undefined, true]);
  const reader = new RawClient(server.bench, READ_ONLY);
  expect(reader.welcome).toMatchObject({ readOnly: true, timeOut: 10_000, passwd: publicPassword(reader.session) });
});

test("read-only mode: reads and watches are served, and other requests get NOTREADONLY, in order", () => {
  const { server } = cutOff();
  const zxid = server.state.tree.lastProcessedZxid;
  const client = new RawClient(server.bench, READ_ONLY);
  expect([client.dataOf("/a"), client.exists("/b", true).err, client.ping().err]).toEqual(["kept", Code.NONODE, 0]);
  const refused = "create create2 createContainer createTTL delete deleteContainer setData setACL multi reconfig sync";
  for (const name of refused.split(" "))
    expect(client.call(OpCode[name])).toMatchObject({ err: Code.NOTREADONLY, zxid });
  expect(client.dataOf("/a")).toBe("kept");
  expect(server.outstanding).toEqual([]);
});

test("read-only mode: requests change neither the tree, its zxid nor the global sessions", () => {
  const { server } = cutOff();
  const { tree, sessions } = server.state;
  const before = [tree.lastProcessedZxid, tree.treeDigest.to53(), [...sessions.committed()]];
  const client = new RawClient(server.bench, { ...READ_ONLY, timeout: 7000 });
  client.create("/b", "", 1);
  const other = new RawClient(server.bench, READ_ONLY);
  expect(other.closeSession().err).toBe(0);
  expect(other.closed).toBe(true);
  server.bench.pass(20_000);
  expect([client.closed, sessions.local.size]).toEqual([true, 0]);
  expect([tree.lastProcessedZxid, tree.treeDigest.to53(), [...sessions.committed()]]).toEqual(before);
});

test("read-only mode: its sessions can be resumed on the same server, and end when the server leaves it", () => {
  const { server } = cutOff();
  const client = new RawClient(server.bench, READ_ONLY);
  client.peer.cut();
  const again = client.resume(READ_ONLY);
  expect(again.welcome).toMatchObject({ sessionId: client.session, readOnly: true });
  server.become("leader");
  expect(again.closed).toBe(true);
  expect(client.resume().welcome!.timeOut).toBe(0);
});

test("read-only mode: a global session is neither resumed nor reported as expired, and resumes once there is a leader", () => {
  const { server, session } = cutOff();
  const resuming = { ...READ_ONLY, sessionId: session, passwd: publicPassword(session) };
  const client = new RawClient(server.bench, resuming);
  expect([client.welcome, client.closed]).toEqual([undefined, true]);
  server.become("leader");
  expect(new RawClient(server.bench, resuming).create("/b").err).toBe(0);
});

test("read-only mode: with local sessions on, resuming a global session closes the connection without reporting expiry", () => {
  const { server } = cutOff({ ensemble: { localSessionsEnabled: true } });
  const global = 0x0200_0000_0000_0001n as SessionId;
  server.state.sessions.add(global, 4000, 0);
  const client = new RawClient(server.bench, { ...READ_ONLY, sessionId: global, passwd: publicPassword(global) });
  expect([client.welcome, client.closed]).toEqual([undefined, true]);
});

test("read-only mode: resuming an unknown session closes the connection without reporting expiry", () => {
  const { server } = cutOff();
  const session = 0x0200_0000_0000_0001n as SessionId;
  const client = new RawClient(server.bench, { ...READ_ONLY, sessionId: session, passwd: publicPassword(session) });
  expect([client.welcome, client.closed]).toEqual([undefined, true]);
});

test("read-only mode: four-letter words report the mode", () => {
  const { server } = cutOff();
  expect(ask(server.bench, "isro")).toBe("ro");
  expect(ask(server.bench, "srvr")).toMatch(
    /^Zookeeper version: .*\nREAD-ONLY mode; serving only read-only clients\n[^]*Mode: read-only\n/,
  );
  expect(ask(server.bench, "mntr")).toMatch(/zk_server_state\tread-only\nzk_peer_state\tlooking\n/);
});
