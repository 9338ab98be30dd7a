/** The specification of handshakes and watches implies its guarantees, in every history of up to four txns. */
import { expect, test } from "vitest";
import type { Action, Guard } from "../../../sim/spec/action.ts";
import type { Hello, Rewatch, Session, Sessions, WatchEvent } from "../../../sim/spec/sessions.ts";
import { grant, refuse, rewatch } from "../../../sim/spec/sessions.ts";

type Txn = "create" | "set" | "child" | "delete" | "close";
const EVENTS: readonly WatchEvent[] = ["NodeCreated", "NodeDeleted", "NodeDataChanged", "NodeChildrenChanged"];

/** The node after these txns, whose zxids count from 1. */
function nodeAfter(txns: readonly Txn[]): Rewatch["node"] {
  let node: Rewatch["node"];
  for (const [i, txn] of txns.entries()) {
    if (txn === "create") node = { mzxid: i + 1, pzxid: i + 1 };
    else if (txn === "delete") node = undefined;
    else if (txn !== "close") node = { ...node!, [txn === "set" ? "mzxid" : "pzxid"]: i + 1 };
  }
  return node;
}

function* histories(txns: readonly Txn[] = []): Iterable<readonly Txn[]> {
  yield txns;
  const next: Txn[] = nodeAfter(txns) === undefined ? ["create", "close"] : ["set", "child", "delete", "close"];
  if (txns.length < 4) for (const txn of next) yield* histories([...txns, txn]);
}

/** A client has read after `seen` txns, and set a watch. It moves to a server that has `had` txns. */
function brokenGuarantee(txns: readonly Txn[], seen: number, had: number, dropped?: unknown): string | undefined {
  const before: Session = { password: "secret", openedIn: 1, status: txns.includes("close") ? "closed" : "open" };
  const sessions: Sessions = new Map([[1n, before]]);
  const isEnabled = <Args>({ guards }: Action<Args, Sessions>, args: Args): boolean =>
    guards.every((guard) => guard === dropped || guard.holds(args, sessions));
  const hello: Hello = {
    session: 1n,
    password: "secret",
    lastZxidSeen: seen,
    timeout: 5,
    allowsReadOnly: false,
    before,
  };
  const server = { lastZxid: had, epoch: 1, isReadOnly: false, timeouts: [1, 9] } as const;
  const passwords = {
    derived: "public",
    hasObstacle: false,
    keyLosses: { now: 0, beforeEpoch: 0 },
    isMarkLost: false,
    isSettled: false,
    now: 0,
  };
  const grants = (sent: string, password: string): boolean =>
    isEnabled(grant, { ...hello, hello: { ...hello, password: sent }, server, passwords, password });
  if (grants("public", "secret") || grants("secret", "public")) return "a session's id does not give its password";
  const changed = { ...before, earlier: { password: "public", keyLosses: 0, until: 0 } };
  const late = {
    hello: { ...hello, password: "public", before: changed },
    passwords: { ...passwords, isSettled: true },
  };
  if (isEnabled(grant, { ...hello, ...late, server })) return "a session's id does not give its password for ever";
  if (isEnabled(refuse, { hello, server, passwords }) && before.status === "open")
    return "a live session is not reported as expired";
  if (!grants("secret", "secret")) return undefined;
  if (had < seen) return "reads are monotonic";
  if (before.status === "closed") return "a closed session stays closed";
  const [read, node] = [nodeAfter(txns.slice(0, seen)), nodeAfter(txns.slice(0, had))];
  for (const kind of read === undefined ? (["exists"] as const) : (["data", "children"] as const)) {
    const field = kind === "children" ? "pzxid" : "mzxid";
    for (const events of [[], ...EVENTS.map((event) => [event])]) {
      const watch = { kind, lastZxidSeen: seen, node, events };
      if (node !== undefined && events.length > 0 && isEnabled(rewatch, { ...watch, access: "denied" }))
        return "a client gets no event for a node that it may not read";
      if (!isEnabled(rewatch, { ...watch, access: "granted" })) continue;
      if (events.length > 0 !== (read?.[field] !== node?.[field]))
        return "a watch fires if and only if a new read would differ";
    }
  }
  return undefined;
}

function brokenAnywhere(dropped?: Guard<never, Sessions>): string[] {
  const cuts = [0, 1, 2, 3, 4].flatMap((seen) => [0, 1, 2, 3, 4].map((had) => [seen, had] as const));
  return [...histories()].flatMap((txns) =>
    cuts.flatMap(
      ([seen, had]) => (Math.max(seen, had) <= txns.length && brokenGuarantee(txns, seen, had, dropped)) || [],
    ),
  );
}

test("the guarantees hold for every history, and every pair of servers", () => {
  expect(brokenAnywhere()).toEqual([]);
});

const NECESSARY = [grant, refuse, rewatch].flatMap(({ guards }) => guards.filter(({ isNecessary }) => isNecessary));
test.each(NECESSARY.map((guard) => [guard.rule, guard] as const))(
  "a guarantee breaks without the guard: %s",
  (_, guard) => {
    expect(brokenAnywhere(guard)).not.toEqual([]);
  },
);
