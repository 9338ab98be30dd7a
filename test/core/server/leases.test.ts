import { expect, test } from "vitest";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { RawClient } from "../../support/raw-client.ts";
import { ScriptedLeader, ScriptedServer } from "../../support/scripted-server.ts";

/** A follower with a client for each timeout. `resets` gets the time that each closed connection has to read. */
function follower(timeouts: number[], ensemble = {}) {
  const config = { tickTime: 300, minSessionTimeout: 200, maxSessionTimeout: 60_000 };
  const server = new ScriptedServer({ mode: "follower", leader: new ScriptedLeader(), config, ensemble });
  const [{ bench }, resets] = [server, []];
  const close = bench.close.bind(bench);
  bench.close = (conn, within) => (resets.push(within), close(conn));
  return { server, bench, resets, clients: timeouts.map((timeout) => new RawClient(bench, { timeout })) };
}

test.each([
  [299, {}, []],
  [300, {}, [300]],
  [600, {}, [300, 900]],
  [2000, {}, [300, 900, 3000]],
  [2000, { localSessionsEnabled: true }, []],
])("%i ms after its last contact with a quorum, a server with %j has disconnected %j", (time, ensemble, closed) => {
  const { server, bench, clients } = follower([900, 3000, 300], ensemble);
  server.confirmedAt = () => 0;
  bench.accept();
  for (let passed = 0; passed < time; passed++) {
    if (passed % 90 === 0) for (const client of clients) if (!client.closed) client.ping();
    bench.pass(1);
  }
  expect(new Set(clients.flatMap((client) => (client.closed ? client.welcome!.timeOut : [])))).toEqual(new Set(closed));
});

test.each([
  [0, {}, [300, 1000]],
  [1900, {}, [100, 1000]],
  [1900, { localSessionsEnabled: true }, [300, 1000]],
])(
  "%i ms after that contact, the clients of a server with %j that leaves its role may read for %j ms",
  (time, ensemble, graces) => {
    const { server, bench, resets } = follower([3000, 60_000], ensemble);
    server.confirmedAt = () => 0;
    bench.pass(time);
    server.become("follower");
    expect(resets).toEqual(graces);
  },
);

test("a client that has closed its session is not reset, and one whose session has expired is reset at once", () => {
  const { server, resets, clients } = follower([3000, 3000]);
  clients[0].closeSession();
  const expiry = { session: clients[1].session, xid: 0, type: OpCode.closeSession, ids: [] };
  server.act((cx) => server.hear(cx, server.leader.take(cx, expiry, new Uint8Array(0), server)));
  expect(resets).toEqual([undefined, 0]);
});
