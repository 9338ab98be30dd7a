/** The audit of derived state (V1), and the poisoning of released bytes. */
import { expect, test } from "vitest";
import { BufferPool } from "../../../core/base/buffer-pool.ts";
import { Renewals } from "../../../core/client/renewals.ts";
import { ChunkBuffer } from "../../../core/jute/chunks.ts";
import { Writer } from "../../../core/jute/writer.ts";
import { released, withReleased } from "../../../core/released.ts";
import { ClientRequests } from "../../../core/server/clients/requests.ts";
import { ClientSessions } from "../../../core/server/clients/sessions.ts";
import { ClientTimeouts } from "../../../core/server/clients/timeouts.ts";
import { Peer } from "../../../core/server/peer/peer.ts";
import { AclCache } from "../../../core/tree/acl-cache.ts";
import { NodeTable, VERSION } from "../../../core/tree/node-table.ts";
import { CursorRegistry } from "../../../core/tree/preorder-cursor.ts";
import { Slab } from "../../../core/tree/slab.ts";
import { Records } from "../../../core/watch/records.ts";
import { WatchTable } from "../../../core/watch/watch-table.ts";
import { clientAt } from "../../../scenarios/client-at.ts";
import { finding } from "../../../sim/base/finding.ts";
import type { Step } from "../../../sim/index.ts";
import { runScenario, scenario } from "../../../sim/index.ts";
import { Verdict } from "../../../sim/run/verdict.ts";
import { poison } from "../../../sim/world/kernel/poison.ts";
import { around, returning, violationWith } from "../../support/planted-bugs.ts";

const steps: Step[] = [
  { at: 300, op: "create", path: "/a" },
  { at: 310, op: "getData", path: "/a", watch: true },
  { at: 320, op: "reconnect" },
  { at: 400, op: "delete", path: "/a" },
];
const ENSEMBLE = scenario({ clients: [{ steps }], phases: [], calmAt: 600 });
const STANDALONE = scenario({ clients: [{ steps }], standalone: true, voters: 1, calmAt: 600 });

const countsTwice = around(ClientRequests, "onAnswered", (original, _, cx, request) => {
  original(cx, request);
  request.origin.outstanding++;
});

test.each([
  ["a counter is not given back", countsTwice, /number of a connection's outstanding requests is \d/],
  ["an index keeps a closed connection", returning(ClientTimeouts, "forget"), /with an idle timeout is open/],
  ["a closed connection keeps its watches", returning(WatchTable, "removeWatcher"), /watcher's connection is open/],
  ["a reference count stays", returning(AclCache, "releaseAcl"), /ACL/],
  ["a block is not freed", returning(Slab, "free"), /slab page's used blocks/],
  ["a cursor stays open", returning(CursorRegistry, "close"), /walks of the tree/],
])("V1 is violated if %s, although no client notices", (_, plant, what) => {
  expect(violationWith(plant, ENSEMBLE)).toMatchObject({ invariant: "V1", what: expect.stringMatching(what) });
});

test("V1 is checked on a standalone server", () => {
  const abandons = {
    ...STANDALONE,
    clients: [{ ...STANDALONE.clients[0]!, steps: [{ at: 300, op: "abandon" } as const] }],
  };
  expect(violationWith(returning(ClientSessions, "forget"), abandons)).toMatchObject({
    invariant: "V1",
    what: "on server1, it does not hold that the connection of a session is open",
  });
});

test("V1 is checked on the client library", () => {
  const batch = { data: [], exist: [], child: [], persistent: [], persistentRecursive: [] };
  const leavesOne = around(Renewals, "reset", (_, renewals) => renewals.sent("/none", batch));
  const given = scenario({ clients: [{ steps, library: true }], phases: [], calmAt: 600 });
  expect(violationWith(leavesOne, given)).toMatchObject({ invariant: "V1", subjects: { hosts: ["client1"] } });
});

test("the audit changes no run", () => {
  const audited = runScenario(ENSEMBLE);
  expect(audited.premises.get("V1")).toBeGreaterThan(3);
  const skipped = runScenario(ENSEMBLE, { attach: (world) => world.inspectWith(() => {}) });
  expect([skipped.hash, skipped.premises.get("V1")]).toEqual([audited.hash, 0]);
});

test("an audit that throws is a violation, and no crash of the run", () => {
  const throws = around(Peer, "verify", () => {
    throw new TypeError("no such page");
  });
  expect(violationWith(throws, ENSEMBLE)?.what).toMatch(/its state cannot be read \(TypeError: no such page\)/);
});

test("wrong derived state does not end a run, and any harm is the verdict instead", () => {
  const verdict = new Verdict({ failFast: true, now: () => 0 });
  verdict.reportLatent("V1", finding`a counter is wrong`);
  expect([verdict.isOver, verdict.result().violation?.invariant]).toEqual([false, "V1"]);
  verdict.report("L1", finding`a client is not served`);
  expect(verdict.result().violation?.invariant).toBe("L1");
});

test("a learner keeps nothing for a local session whose writes are answered", () => {
  const clients = ["server1", "server2"].map((server) =>
    clientAt(server, [{ at: 300, op: "create", path: `/${server}` }]),
  );
  const given = scenario({ clients, ensemble: { localSessionsEnabled: true }, phases: [], calmAt: 600 });
  expect(runScenario(given).violation).toBeUndefined();
});

test("a run fails if a txn keeps a view of the writer that encoded it", () => {
  const keepsView = around(BufferPool, "keep", (_original, _, bytes) => bytes);
  expect(violationWith(keepsView, ENSEMBLE)).toBeDefined();
  expect(released).toBeUndefined();
});

const RELEASES: Record<string, () => number> = {
  "a cleared writer": () => {
    const w = new Writer();
    w.byte(7);
    return w.clear().bytes[0]!;
  },
  "input that was read": () => {
    const chunks = new ChunkBuffer();
    chunks.accept(Uint8Array.of(7, 7));
    chunks.keep();
    const view = chunks.unread();
    chunks.at++;
    chunks.keep();
    expect(view[1]).toBe(7);
    return view[0]!;
  },
  "a freed block": () => {
    const slab = new Slab();
    const [block, next] = [0, 1].map(() => slab.store(new Uint8Array(8).fill(7), 0, 8)) as [number, number];
    slab.free(block);
    expect(slab.page(next)[slab.offset(next)]).toBe(7);
    return slab.page(block)[slab.offset(block) + 7]!;
  },
  "a deleted node": () => {
    const table = new NodeTable();
    const n = table.allocate();
    table.setInt(n, VERSION, 7);
    table.release(n);
    return table.int(n, VERSION) & 0xff;
  },
  "a removed watch": () => {
    const records = new Records();
    const ref = records.insert(1);
    records.set(ref, 7, 7);
    records.remove(ref);
    return records.get(ref, 7) & 0xff;
  },
};

test.each(Object.entries(RELEASES))("%s is poisoned in the simulator, and left alone elsewhere", (_, release) => {
  expect([withReleased(poison, release), release()]).toEqual([0xa5, 7]);
});
