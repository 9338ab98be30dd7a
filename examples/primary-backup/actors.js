// A set of keys on a primary and a backup. A request is one line with a key, and the reply is one byte.
// These actors do no I/O, so simulated.test.js and tcp.js both run them unchanged.
const KEYS = "data/keys";
const STORED = Uint8Array.of(1);
const lineOf = (key) => new TextEncoder().encode(`${key}\n`);

/** The handlers that an actor does not need. */
const idle = {
  onStarted() {},
  onAccepted() {},
  onConnected() {},
  onReceived() {},
  onDrained() {},
  onClosed() {},
  onDiskDone() {},
  onDeadline() {},
  onStopRequested: (cx) => cx.halt(0, "stopped"),
  deadline: () => Infinity,
};

/** Stores each key as an empty file. With the address of a `backup`, it is the primary. `repliesEarly` is the bug. */
export function replica({ backup, repliesEarly = false } = {}) {
  const unread = new Map(); // a client's connection → its line so far
  const syncing = new Map(); // a disk operation → its request
  const forwarded = new Map(); // a connection to the backup → its request

  function store(cx, client, key) {
    if (!/^[a-z0-9]{1,64}$/.test(key)) return cx.close(client);
    const request = { client, key, syncsLeft: 2 };
    cx.append(`${KEYS}/${key}`, new Uint8Array());
    syncing.set(cx.sync(`${KEYS}/${key}`), request);
    syncing.set(cx.syncDirectory(KEYS), request);
  }

  return {
    ...idle,
    onReceived(cx, conn, bytes) {
      if (forwarded.has(conn)) {
        cx.send(forwarded.get(conn).client, STORED);
        return cx.close(conn);
      }
      // TCP may deliver a line in several chunks.
      const line = (unread.get(conn) ?? "") + new TextDecoder().decode(bytes);
      unread.set(conn, line);
      if (line.endsWith("\n")) store(cx, conn, line.trimEnd());
    },
    onDiskDone(cx, op, outcome) {
      if (outcome.kind === "failed") return cx.halt(1, outcome.detail);
      const request = syncing.get(op);
      syncing.delete(op);
      request.syncsLeft--;
      if (request.syncsLeft > 0) return;
      if (backup !== undefined) forwarded.set(cx.connect(backup), request);
      if (backup === undefined || repliesEarly) cx.send(request.client, STORED);
    },
    onConnected: (cx, conn) => cx.send(conn, lineOf(forwarded.get(conn).key)),
    onClosed(cx, conn) {
      if (forwarded.has(conn)) cx.close(forwarded.get(conn).client);
      forwarded.delete(conn);
      unread.delete(conn);
    },
  };
}

/** Sends one key, and halts with the reason "stored" or "unknown". */
export function writer(primary, key) {
  let giveUpAt = Infinity;
  return {
    ...idle,
    onStarted(cx) {
      cx.connect(primary);
      giveUpAt = cx.now + 10_000;
    },
    onConnected: (cx, conn) => cx.send(conn, lineOf(key)),
    onReceived: (cx) => cx.halt(0, "stored"),
    onClosed: (cx) => cx.halt(0, "unknown"),
    onDeadline: (cx) => cx.halt(0, "unknown"),
    deadline: () => giveUpAt,
  };
}
