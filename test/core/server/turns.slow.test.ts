import { expect, test } from "vitest";
import {
  BACKLOG_MAX_BYTES,
  BACKLOG_UNREAD_MAX,
  EXPIRIES_PER_TURN,
  ITEMS_PAUSE,
  ITEMS_PER_TURN,
  REPLY_BATCH_BYTES,
  SEND_QUEUE_HIGH_BYTES,
  TURN_WORK,
} from "../../../core/limits.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import {
  createOp,
  deleteOp,
  existWatchesBody,
  isEvent,
  RawClient,
  readBody,
  requestFrame,
  setDataBody,
} from "../../support/raw-client.ts";
import { ServerBench } from "../../support/server-bench.ts";

const LONG = { timeout: 40_000 };
const EPHEMERAL = 1;
const RECURSIVE = 1;
const SMALL_QUEUES = { batchBytes: 8192, queueBytes: 16_000, snapshotNodes: 1000, committedTxns: 9 };
const SMALL_BACKLOG = (BACKLOG_MAX_BYTES / SEND_QUEUE_HIGH_BYTES) * SMALL_QUEUES.queueBytes;

/** The test ends each turn itself, and gets the bytes that the server sent in it. */
class TurnBench extends ServerBench {
  sent = 0;
  constructor(config = {}) {
    super({ maxClientCnxns: 0, fourLetterWords: ["*"], ...config });
  }
  send(conn, bytes, start, end) {
    this.sent += end - start;
    super.send(conn, bytes, start, end);
  }
  endTurn() {
    this.event((cx) => this.server.onDeadline(cx));
    this.settle();
    const { sent } = this;
    this.sent = 0;
    return sent;
  }
  holdTurns() {
    this.turnHeld = true;
    this.endTurn();
  }
  /** The bytes of each turn, until the server has nothing more to do. */
  turns() {
    const sizes = [];
    do {
      this.advance(ITEMS_PAUSE);
      sizes.push(this.endTurn());
    } while (this.server.deadline() <= this.now + ITEMS_PAUSE);
    return sizes;
  }
}

function fill(client, count, path, flags = 0) {
  const batch = Math.min(count, Math.floor(500_000 / (path(0).length + 60)));
  for (let from = 0; from < count; from += batch) {
    const ops = Array.from({ length: Math.min(batch, count - from) }, (_, i) => createOp(path(from + i), flags));
    expect(client.multi(ops).results).toHaveLength(ops.length);
  }
}

function watchMany(client, count, path) {
  client.peer.send(
    Buffer.concat(Array.from({ length: count }, (_, i) => requestFrame(i + 1, OpCode.exists, readBody(path(i), true)))),
  );
  expect(client.take()).toHaveLength(count);
}

function herdOf(count, config = {}) {
  const bench = new TurnBench(config);
  const bystander = new RawClient(bench, LONG);
  bystander.created("/queue");
  fill(bystander, 5000, (i) => `/queue/task-${1_000_000_000 + i}`);
  const herd = Array.from({ length: count }, () => new RawClient(bench, LONG));
  bench.holdTurns();
  return { bench, bystander, herd };
}

const write = (client) => client.send(OpCode.setData, setDataBody("/", "x", -1));
const list = (client) => client.send(OpCode.getChildren, readBody("/queue"));

test.each([
  ["a listing", [list], {}],
  ["a listing behind a write", [write, list], {}],
  ["a listing between two writes", [write, list, list, write], {}],
  ["a listing through the request throttle", [write, list], { requestThrottleLimit: 50 }],
])(
  "fairness: many clients that request %s are answered in order, over many event loop turns",
  (_, requests, config) => {
    const { bench, herd } = herdOf(100, config);
    const xids = herd.map((client) => requests.map((request) => request(client)));
    const turns = bench.turns();
    expect(Math.max(...turns)).toBeLessThan(3 * TURN_WORK);
    expect(herd.map((client) => client.take().map(({ xid }) => xid))).toEqual(xids);
  },
);

test("fairness: small requests are not delayed by many large ones", () => {
  const { bench, bystander, herd } = herdOf(100);
  herd.forEach(list);
  for (let turn = 0; turn < 5; turn++) {
    for (let i = 0; i < 10; i++) bystander.send(OpCode.getData, readBody("/queue"));
    bench.endTurn();
    expect(bystander.take()).toHaveLength(10);
  }
  expect(herd.at(-1).take()).toEqual([]);
});

test("fairness: clients with long pipelines are served in rotation", () => {
  const bench = new TurnBench();
  const clients = Array.from({ length: 8 }, () => new RawClient(bench, LONG));
  bench.holdTurns();
  const pipeline = Buffer.concat(
    Array.from({ length: 3000 }, (_, i) => requestFrame(i + 1, OpCode.exists, readBody("/"))),
  );
  for (const client of clients) client.peer.send(pipeline);
  expect(clients.reduce((sum, client) => sum + client.take().length, 0)).toBeLessThan(2000);
  bench.endTurn();
  const answered = clients.map((client) => client.take().length);
  expect(Math.min(...answered)).toBeGreaterThan(200);
  expect(Math.max(...answered)).toBeLessThan(300);
});

test("a long cached child list is sent with its stat, in order with the replies around it", () => {
  const { bench, bystander } = herdOf(0);
  const pipeline = [OpCode.getChildren2, OpCode.exists, OpCode.getChildren2, OpCode.getChildren, OpCode.exists];
  bystander.peer.send(Buffer.concat(pipeline.map((type, i) => requestFrame(i + 1, type, readBody("/queue")))));
  bench.turns();
  const bodies = bystander.take().map(({ body }) => Buffer.from(body));
  const [uncached, stat, cached, withoutStat, statAgain] = bodies;
  expect(uncached.length).toBeGreaterThan(REPLY_BATCH_BYTES);
  expect([cached, Buffer.concat([withoutStat, stat])].map((body) => body.equals(uncached))).toEqual([true, true]);
  expect(statAgain).toEqual(stat);
});

test("fairness: a client that restores many watches gets one large request in each turn", () => {
  const bench = new TurnBench();
  const client = new RawClient(bench, LONG);
  bench.holdTurns();
  for (const batch of [0, 1, 2]) {
    const existWatches = Array.from({ length: 100 }, (_, i) => `/${batch}-${i}`.padEnd(1000, "x"));
    client.send(OpCode.setWatches, existWatchesBody(existWatches));
  }
  for (const count of [100, 200, 300]) {
    expect(bench.state.watches.count).toBe(count);
    bench.endTurn();
  }
});

test("a cached child list is updated on every change of the children", () => {
  const bench = new TurnBench();
  const client = new RawClient(bench, LONG);
  client.created("/p");
  fill(client, 600, (i) => `/p/${i}`);
  const names = new Set(client.children("/p"));
  for (const [added, removed] of [["a"], [undefined, "1"], ["b", "2"]]) {
    client.multi([...(added ? [createOp(`/p/${added}`)] : []), ...(removed ? [deleteOp(`/p/${removed}`)] : [])]);
    if (added) names.add(added);
    names.delete(removed);
    for (let i = 0; i < 2; i++) expect(new Set(client.children("/p"))).toEqual(names);
  }
});

test("a client that keeps reading gets all watch events of a txn that exceeds the backlog limit", () => {
  const bench = new TurnBench({ sizes: SMALL_QUEUES });
  const [owner, watcher] = [new RawClient(bench, LONG), new RawClient(bench, LONG)];
  const count = (3 * SMALL_BACKLOG) / 1000;
  fill(owner, count, (i) => `/${i}`.padEnd(1000, "x"), EPHEMERAL);
  // These queues are smaller than the bench's high-water mark.
  bench.drained(owner.peer);
  watcher.addWatch("/", RECURSIVE);
  watcher.peer.stopReading();
  const xid = watcher.send(OpCode.exists, readBody("/"));
  owner.closeSession();
  // This request is so long that the server stops reading, and gets no more pings.
  watcher.send(OpCode.exists, readBody("/".padEnd(2 * SMALL_QUEUES.batchBytes, "x")));
  watcher.send(OpCode.closeSession);
  // Each read comes late, but within the limit.
  for (let reads = 0; !watcher.closed && reads < 200; reads++) {
    bench.pass(10_000);
    watcher.send(OpCode.ping, undefined, -2);
    expect(watcher.peer.unreadBytes).toBeLessThan(2 * SMALL_QUEUES.queueBytes);
    watcher.peer.readAgain();
    watcher.peer.stopReading();
    bench.drained(watcher.peer);
  }
  expect(watcher.peer.unreadBytes).toBeLessThan(2 * SMALL_QUEUES.queueBytes);
  watcher.peer.readAgain();
  const received = watcher.take().map((packet) => (isEvent(packet) ? "event" : packet.xid));
  expect(received).toEqual([xid, ...Array.from({ length: count }, () => "event"), xid + 1, xid + 2]);
});

test("fairness: the watch events of one txn for many clients are sent over many event loop turns", () => {
  const bench = new TurnBench();
  const owner = new RawClient(bench, LONG);
  fill(owner, 2000, (i) => `/member-${i}`.padEnd(100, "x"), EPHEMERAL);
  const watchers = Array.from({ length: 40 }, () => new RawClient(bench, LONG));
  for (const watcher of watchers) watcher.addWatch("/", RECURSIVE);
  bench.holdTurns();
  owner.send(OpCode.closeSession);
  expect(Math.max(...bench.turns())).toBeLessThan(3 * TURN_WORK);
  expect(watchers.map((one) => [one.takeEvents().length, one.closed])).toEqual(watchers.map(() => [2000, false]));
});

function deafWatcher() {
  const bench = new TurnBench({ sizes: SMALL_QUEUES });
  const [writer, deaf, good] = Array.from({ length: 3 }, () => new RawClient(bench, LONG));
  const path = `/${"p".repeat(5000)}`;
  writer.created(path);
  for (const watcher of [deaf, good]) watcher.addWatch(path, 0);
  deaf.peer.stopReading();
  const change = () => {
    writer.setData(path, "");
    expect(good.takeEvents()).toHaveLength(1);
  };
  return { bench, deaf, change };
}

test("a client whose watch event backlog exceeds the limit is disconnected, and keeps its session", () => {
  const { deaf, change } = deafWatcher();
  let bytes = 0;
  for (; !deaf.closed && bytes < 2 * SMALL_BACKLOG; bytes += 5000) change();
  expect(Math.abs(bytes - SMALL_BACKLOG)).toBeLessThan(3 * SMALL_QUEUES.queueBytes);
  expect(deaf.resume(LONG).welcome.timeOut).toBe(LONG.timeout);
});

test("undelivered watch events are kept while their client pings, and dropped when its session expires", () => {
  const { bench, deaf, change } = deafWatcher();
  for (let i = 0; i < 20; i++) change();
  for (let passed = 0; passed < 2 * BACKLOG_UNREAD_MAX; passed += 10_000) {
    deaf.send(OpCode.ping, undefined, -2);
    bench.pass(10_000);
  }
  expect([deaf.closed, bench.state.sessions.size]).toEqual([false, 1]);
  bench.pass(LONG.timeout);
  expect([deaf.closed, bench.state.sessions.size]).toEqual([true, 0]);
});

test("a client that freezes with a few replies unread loses its session", () => {
  const bench = new TurnBench();
  const client = new RawClient(bench, { timeout: 6000 });
  client.created("/big", "x".repeat(100_000));
  client.peer.stopReading();
  client.peer.send(
    Buffer.concat(Array.from({ length: 30_000 }, (_, i) => requestFrame(i + 1, OpCode.getData, readBody("/big")))),
  );
  expect(client.peer.paused).toBe(true);
  // The kernel has taken most of the queue.
  client.peer.unreadBytes = 1000;
  bench.pass(10_000);
  expect(bench.state.sessions.size).toBe(0);
});

test.each([
  ["wchc", 20_000],
  ["wchp", 20_000],
  ["dump", 10_000],
])("fairness: %s is built over several event loop turns, and omits no lasting entry", (word, lines) => {
  const bench = new TurnBench();
  const [stays, leaves] = [new RawClient(bench, LONG), new RawClient(bench, LONG)];
  for (const [name, client] of Object.entries({ leaves, stays })) {
    watchMany(client, 20_000, (i) => `/${name}-watch-${i}`.padEnd(40, "x"));
    fill(client, 10_000, (i) => `/${name}-node-${i}`.padEnd(40, "x"), EPHEMERAL);
  }
  bench.holdTurns();
  const asking = bench.accept();
  asking.send(Buffer.from(word));
  expect([asking.closed, asking.paused]).toEqual([false, true]);
  leaves.send(OpCode.closeSession);
  expect(Math.max(...bench.turns())).toBeLessThan(TURN_WORK / 2);
  expect(asking.closed).toBe(true);
  expect(
    new Set(
      Buffer.from(asking.takeBytes())
        .toString()
        .match(/\/stays-.*/g),
    ).size,
  ).toBe(lines);
});

test("a connection that does not read the long answer to its four-letter word is closed after a minute", () => {
  const bench = new TurnBench({ sizes: SMALL_QUEUES });
  watchMany(new RawClient(bench, LONG), 10, (i) => `/${i}`.padEnd(SMALL_QUEUES.queueBytes, "x"));
  const asking = bench.accept();
  asking.stopReading();
  asking.send(Buffer.from("wchc"));
  bench.pass(BACKLOG_UNREAD_MAX + 1000);
  expect([asking.closed, asking.unreadBytes < 4 * SMALL_QUEUES.queueBytes]).toEqual([true, true]);
});

test("fairness: a closed connection's watches are removed over several event loop turns, and no longer fire", () => {
  const bench = new TurnBench();
  const [client, other] = [new RawClient(bench, LONG), new RawClient(bench, LONG)];
  watchMany(client, 8 * ITEMS_PER_TURN, (i) => `/${i}`);
  other.exists("/19999", true);
  bench.holdTurns();
  client.peer.cut();
  expect(bench.state.watches.count).toBeGreaterThan(7 * ITEMS_PER_TURN);
  other.sendCreate("/19999");
  expect(bench.turns().length).toBeGreaterThan(3);
  expect([bench.state.watches.count, bench.state.watches.dataWatchers]).toEqual([0, 0]);
  expect(other.take().filter(isEvent)).toHaveLength(1);
});

test("fairness: many sessions that expire together are closed over several event loop turns", () => {
  const bench = new TurnBench();
  for (let i = 0; i < 3 * EXPIRIES_PER_TURN; i++) new RawClient(bench, { timeout: 6000 }).peer.cut();
  bench.pass(bench.state.sessions.earliest() - bench.now - 1);
  bench.holdTurns();
  bench.advance(1);
  bench.endTurn();
  expect(bench.state.stats.counters.get("stale_sessions_expired")).toBe(EXPIRIES_PER_TURN);
  bench.turns();
  expect(bench.state.sessions.size).toBe(0);
});

test("fairness: the scan for empty containers spans event loop turns, and tolerates concurrent deletes", () => {
  const sizes = { ...SMALL_QUEUES, snapshotNodes: 2 };
  const bench = new TurnBench({ sizes, containerCheckInterval: 1000 });
  const client = new RawClient(bench, LONG);
  for (let i = 0; i < 10; i++) {
    client.createContainer(`/c${i}`);
    client.delete(client.created(`/c${i}/child`));
  }
  bench.turnHeld = true;
  bench.advance(1000);
  bench.endTurn();
  for (const path of ["/c7", "/c6", "/c5"]) client.send(OpCode.delete, (w) => (w.string(path), w.int(-1)));
  expect(bench.turns().length).toBeGreaterThan(3);
  bench.turnHeld = false;
  bench.pass(500);
  client.take();
  expect(client.children("/")).toEqual(["zookeeper"]);
});

test("time that the server is stalled does not count towards session timeouts; dead sessions still expire", () => {
  const bench = new TurnBench();
  const [alive, dead] = [new RawClient(bench, { timeout: 6000 }), new RawClient(bench, { timeout: 6000 })];
  dead.created("/dead", "", EPHEMERAL);
  for (const stall of [60_000, 5500]) {
    bench.advance(stall);
    bench.pass(500);
    expect(alive.stat("/dead")).toBeDefined();
  }
  for (let i = 0; i < 6; i++) {
    bench.pass(1000);
    alive.ping();
  }
  expect(alive.stat("/dead")).toBeUndefined();
});

test("long after a stall, sessions from before and after it expire on time", () => {
  const bench = new TurnBench({ tickTime: 1000 });
  const [observer, earlier] = [new RawClient(bench, { timeout: 6000 }), new RawClient(bench, { timeout: 6000 })];
  const pass = (seconds, ...clients) => {
    for (let i = 0; i < seconds; i++) {
      bench.pass(1000);
      for (const client of clients) client.ping();
    }
  };
  bench.advance(60_000);
  pass(120, observer, earlier);
  const silent = [earlier, new RawClient(bench, { timeout: 6000 })];
  for (const [i, client] of silent.entries()) client.created(`/${i}`, "", EPHEMERAL);
  pass(5, observer);
  expect([observer.children("/").length, ...silent.map(({ closed }) => closed)]).toEqual([3, false, false]);
  pass(2, observer);
  expect([observer.children("/").length, ...silent.map(({ closed }) => closed)]).toEqual([1, true, true]);
});

test("a session does not expire while the server has paused reading its connection", () => {
  const bench = new TurnBench({ globalOutstandingLimit: 5 });
  const client = new RawClient(bench, { timeout: 6000 });
  bench.diskHeld = true;
  for (let i = 0; i < 20; i++) client.send(OpCode.setData, setDataBody("/", "x".repeat(50_000), -1));
  expect(client.peer.paused).toBe(true);
  bench.pass(30_000);
  bench.releaseDisk();
  expect(client.take().map(({ err }) => err)).toEqual(Array.from({ length: 20 }, () => 0));
  expect(client.closed).toBe(false);
});
