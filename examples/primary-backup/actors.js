// A register on a primary and a backup. The primary numbers each write, stores it, and forwards it. The backup stores it
// too, and answers the reads. These actors do no I/O, so simulated.test.js and tcp.js both run them unchanged.
/** @import { Actor, ConnId, Context } from "vivarium/core" */
import { idle } from "vivarium/core";
import { Log } from "./log.js";
import { Messages } from "./messages.js";
import { randomOf } from "./random.js";
import { Timers } from "./timers.js";

/**
 * @typedef {{ version: number, value: number | null }} Entry
 * @typedef {{ f: "read" } | { f: "write", value: number }} Request
 * @typedef {{ f: "store", entry: Entry }} Store
 * @typedef {{ f: "reply", value?: number | null }} Reply
 * @typedef {Request | Store | Reply} Message
 * @typedef {Actor & { version(): number | undefined }} Replica Its version is undefined until it has read its log.
 */

/** A client gives up on a request after so many milliseconds. */
export const TIMEOUT = 1000;
/** @type {Entry} */
const INITIAL = { version: 0, value: null };

/**
 * @param {string} backupAddress
 * @returns {Replica}
 */
export function primary(backupAddress) {
  /** @type {Log<Entry>} */
  const log = new Log();
  /** @type {Messages<Message>} */
  const messages = new Messages();
  /** @type {Map<ConnId, { client: ConnId, entry: Entry }>} Each write has its own connection to the backup. */
  const forwarded = new Map();
  /** @type {number | undefined} */
  let version;

  /** @type {(cx: Context, conn: ConnId, message: Message) => void} */
  function onMessage(cx, conn, message) {
    const write = forwarded.get(conn);
    if (write !== undefined) {
      messages.send(cx, write.client, message);
      return cx.close(conn);
    }
    if (version === undefined || message.f !== "write") return cx.close(conn);
    const entry = { version: ++version, value: message.value };
    log.append(cx, entry);
    log.sync(cx, (cx) => forwarded.set(cx.connect(backupAddress), { client: conn, entry }));
  }

  return {
    ...idle,
    version: () => version,
    onStarted: (cx) => log.open(cx, (_cx, entries) => (version = (entries.at(-1) ?? INITIAL).version)),
    onDiskDone: (cx, op, outcome) => log.onDiskDone(cx, op, outcome),
    onConnected(cx, conn) {
      const write = forwarded.get(conn);
      if (write !== undefined) messages.send(cx, conn, { f: "store", entry: write.entry });
    },
    onReceived(cx, conn, bytes) {
      for (const message of messages.receive(conn, bytes)) onMessage(cx, conn, message);
    },
    onClosed(_cx, conn) {
      forwarded.delete(conn);
      messages.forget(conn);
    },
  };
}

/**
 * `skipsSync` is the bug.
 * @returns {Replica}
 */
export function backup({ skipsSync = false } = {}) {
  /** @type {Log<Entry>} */
  const log = new Log();
  /** @type {Messages<Message>} */
  const messages = new Messages();
  /** @type {Entry | undefined} */
  let latest;

  /**
   * Writes may overtake each other, because each has its own connection.
   * @param {Entry} entry
   */
  function apply(entry) {
    if (latest === undefined || entry.version > latest.version) latest = entry;
  }

  /** @type {(cx: Context, conn: ConnId, message: Message) => void} */
  function onMessage(cx, conn, message) {
    if (latest === undefined) return cx.close(conn);
    if (message.f === "read") return messages.send(cx, conn, { f: "reply", value: latest.value });
    if (message.f !== "store") return cx.close(conn);
    /** @param {Context} cx */
    const acknowledge = (cx) => {
      apply(message.entry);
      messages.send(cx, conn, { f: "reply" });
    };
    log.append(cx, message.entry);
    if (skipsSync) acknowledge(cx);
    else log.sync(cx, acknowledge);
  }

  return {
    ...idle,
    version: () => latest?.version,
    onStarted(cx) {
      log.open(cx, (cx, entries) => {
        for (const entry of [INITIAL, ...entries]) apply(entry);
        cx.facts.log("info", "recovered", latest);
      });
    },
    onDiskDone: (cx, op, outcome) => log.onDiskDone(cx, op, outcome),
    onReceived(cx, conn, bytes) {
      for (const message of messages.receive(conn, bytes)) onMessage(cx, conn, message);
    },
    onClosed: (_cx, conn) => messages.forget(conn),
  };
}

/**
 * Makes one request after another, with random pauses. It repeats none, because a write without a reply may have happened.
 * @param {number} seed
 * @param {{ primary: string, backup: string }} addresses
 * @param {() => { request: Request, onReply: (reply: Reply) => void }} nextCall
 * @returns {Actor}
 */
export function client(seed, addresses, nextCall) {
  const random = randomOf(seed);
  const timers = new Timers();
  /** @type {Messages<Message>} */
  const messages = new Messages();
  /** @type {ReturnType<typeof nextCall> | undefined} */
  let call;

  /** @param {Context} cx */
  function begin(cx) {
    call = nextCall();
    const conn = cx.connect(call.request.f === "write" ? addresses.primary : addresses.backup);
    timers.set("timeout", cx.now + TIMEOUT, (cx) => cx.close(conn));
  }

  return {
    ...idle,
    onStarted: begin,
    onConnected(cx, conn) {
      if (call !== undefined) messages.send(cx, conn, call.request);
    },
    onReceived(cx, conn, bytes) {
      const [message] = messages.receive(conn, bytes);
      if (message?.f !== "reply") return;
      call?.onReply(message);
      cx.close(conn);
    },
    onClosed(cx, conn) {
      messages.forget(conn);
      timers.cancel("timeout");
      timers.set("pause", cx.now + random(TIMEOUT / 2), begin);
    },
    onDeadline: (cx) => timers.onDeadline(cx),
    deadline: () => timers.deadline(),
  };
}
