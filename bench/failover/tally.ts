/** Counts what a failover did to the clients, from their reports and from the nodes that exist afterwards. */

export const WRITERS = ["curator", "kazoo", "c", "vivarium"] as const;
export type Kind = (typeof WRITERS)[number] | "latch" | "watcher";
export const KINDS: readonly Kind[] = [...WRITERS, "latch", "watcher"];
/** The prefix of the nodes that are created after the last write. A watcher that has seen one will see no more writes. */
export const MARKER = "marker-";

export interface Report {
  readonly what: "session" | "disconnected" | "written" | "failed" | "revoked" | "event";
  /** Milliseconds since 1970, read by the client's process. */
  readonly at: number;
  /** The session's id in hexadecimal, the client's state, the write's number, or the name of the created node. */
  readonly detail: string;
}

export interface Client {
  readonly kind: Kind;
  readonly group: number;
  readonly reports: Report[];
}

/** `count` out of `of`. */
export interface Share {
  readonly count: number;
  readonly of: number;
}

export interface Tally {
  readonly disconnected: Share;
  readonly failedWrites: number;
  readonly termsLost: Share;
  readonly eventsMissed: number;
  /** For each kind of writer, the longest time between two acknowledged writes of one writer, in ms. */
  readonly pauses: Readonly<Record<string, number>>;
}

export interface Failover {
  readonly clients: readonly Client[];
  /** The clients that were connected to a surviving member at `signalledAt`. */
  readonly counted: readonly Client[];
  readonly signalledAt: number;
  /** For each group, the names of the nodes that its writers have created. */
  readonly nodes: readonly (readonly string[])[];
}

export function reportsOf(client: Client, what: Report["what"]): Report[] {
  return client.reports.filter((report) => report.what === what);
}

export function nameOf({ kind, group }: Client): string {
  return `the client "${kind}" of group ${group}`;
}

/** Throws if the round measured nothing for some kind of client, or if a write or an event is wrong. */
export function tally(failover: Failover): Tally {
  const { clients, counted, signalledAt, nodes } = failover;
  requireValidRound(failover);
  for (const client of clients) {
    if (client.kind === "watcher") checkEvents(client, nodes[client.group]!);
    else checkWrites(client, nodes[client.group]!);
  }
  const ofKind = (kind: Kind): Client[] => counted.filter((client) => client.kind === kind);
  const missed = (watcher: Client): string[] => [
    ...new Set(nodes[watcher.group]).difference(new Set(reportsOf(watcher, "event").map(({ detail }) => detail))),
  ];
  const longestOf = (kind: Kind): number => Math.max(...ofKind(kind).map((one) => longestPause(one, signalledAt)));
  return {
    disconnected: shareWith(counted, "disconnected"),
    failedWrites: counted.flatMap((client) => reportsOf(client, "failed")).length,
    termsLost: shareWith(ofKind("latch"), "revoked"),
    eventsMissed: ofKind("watcher").flatMap(missed).length,
    pauses: Object.fromEntries(WRITERS.map((kind) => [kind, longestOf(kind)])),
  };
}

function shareWith(clients: readonly Client[], what: Report["what"]): Share {
  return { count: clients.filter((client) => reportsOf(client, what).length > 0).length, of: clients.length };
}

function requireValidRound({ clients, counted, signalledAt }: Failover): void {
  for (const kind of KINDS) {
    if (!counted.some((client) => client.kind === kind))
      throw new Error(`no client "${kind}" was at a surviving member`);
  }
  for (const client of clients) {
    const early = client.reports.find(({ what, at }) => at < signalledAt && /disconnected|failed|revoked/.test(what));
    if (early !== undefined) throw new Error(`${nameOf(client)} reported "${early.what}" before the signal`);
    // The leader's clients must notice its end. If they report nothing, the zeros of the others prove nothing.
    if (counted.includes(client)) continue;
    for (const what of client.kind === "latch" ? (["disconnected", "revoked"] as const) : (["disconnected"] as const)) {
      if (reportsOf(client, what).length === 0)
        throw new Error(`${nameOf(client)} lost its member, but did not report "${what}"`);
    }
  }
}

/** An acknowledged write has made one node, and a failed one at most one. */
function checkWrites(client: Client, nodes: readonly string[]): void {
  const made = Map.groupBy(nodes, (name) => name.slice(0, name.lastIndexOf("-")));
  for (const { what, detail } of client.reports) {
    if (what !== "written" && what !== "failed") continue;
    const times = made.get(`${client.kind}-${detail}`)?.length ?? 0;
    if (times === 1 || (times === 0 && what === "failed")) continue;
    const outcome = what === "written" ? "acknowledged" : "failed";
    throw new Error(`the ${outcome} write ${detail} of ${nameOf(client)} took effect ${times} times`);
  }
}

/** Each event is for a node that exists, and comes once. */
function checkEvents(watcher: Client, nodes: readonly string[]): void {
  const unseen = new Set(nodes);
  for (const { detail } of reportsOf(watcher, "event")) {
    if (unseen.delete(detail) || detail.startsWith(MARKER)) continue;
    throw new Error(`${nameOf(watcher)} got an event for ${detail}, which it had seen before or which does not exist`);
  }
}

function longestPause(writer: Client, signalledAt: number): number {
  const times = reportsOf(writer, "written").map(({ at }) => at);
  const first = times.findIndex((at) => at >= signalledAt);
  if (first < 1) throw new Error(`${nameOf(writer)} did not write both before and after the signal`);
  return Math.max(...times.slice(first).map((at, i) => at - times[first + i - 1]!));
}
