/** One round: a new ensemble under load from all clients, whose leader then gets a signal. */
import { setTimeout as delay } from "node:timers/promises";
import { connect } from "../../net/client/client.ts";
import type { Ensemble, Member } from "../../test/interop/support/ensemble.ts";
import { fourLetterWord } from "../../test/interop/support/processes.ts";
import type { ServerKind } from "../../test/interop/support/servers.ts";
import { type LightTally, LightWatchers, type Size } from "./light-watchers.ts";
import { Clients, GROUPS, type Programs } from "./programs.ts";
import { TIME_LIMIT, withEnsemble } from "./setup.ts";
import { type Client, MARKER, nameOf, reportsOf, type Tally, tally, WRITERS } from "./tally.ts";

export type Signal = "SIGTERM" | "SIGKILL";
export type Outcome = Tally & Partial<LightTally>;

export interface RoundOptions extends Size {
  readonly programs: Programs;
  /** Seconds of load before the signal. */
  readonly warmUp: number;
}

/** How long the load goes on after every writer has recovered. */
const AFTERWARDS = 1000;
const FOLDERS = Array.from({ length: GROUPS }, (_, group) => `/writes/${group}`);

export function runRound(kind: ServerKind, signal: Signal, options: RoundOptions): Promise<Outcome> {
  return withEnsemble({ kind }, async (ensemble) => {
    await createFolders(ensemble);
    await using clients = new Clients(options.programs, ensemble.connectString);
    await clients.start();
    const members = await locate(ensemble, clients.all);
    using light = options.connections > 0 ? await LightWatchers.open(ensemble, options) : undefined;
    await awaitWrites(clients, "every writer writes");
    await delay(1000 * options.warmUp);

    const leader = await ensemble.awaitLeader(TIME_LIMIT);
    const survivors = ensemble.members.filter((member) => member !== leader);
    light?.requireConnected();
    const signalledAt = Date.now();
    await (signal === "SIGTERM" ? leader.stop() : leader.kill());
    await awaitWrites(clients, "every writer writes again after the leader has ended");
    await delay(AFTERWARDS);
    await clients.stopWriters();

    const nodes = await readNodes(survivors[0]!, clients);
    const counted = clients.all.filter((client) => members.get(client) !== leader);
    return { ...tally({ clients: clients.all, counted, signalledAt, nodes }), ...(await light?.tally(survivors)) };
  });
}

async function createFolders(ensemble: Ensemble): Promise<void> {
  await using zk = await connect(ensemble.connectString);
  for (const folder of FOLDERS) await zk.create(folder, "", { recursive: true });
}

/** Asks the members which sessions they serve. A client that moves before the signal fails the round. */
async function locate(ensemble: Ensemble, clients: readonly Client[]): Promise<Map<Client, Member>> {
  const bySession = new Map<string | undefined, Member>();
  for (const member of ensemble.members) {
    const connections = (await fourLetterWord(member.clientPort, "cons", TIME_LIMIT)) ?? "";
    for (const [, id] of connections.matchAll(/\bsid=0x(\w+)/g)) bySession.set(id, member);
  }
  return new Map(
    clients.map((client) => {
      const member = bySession.get(reportsOf(client, "session")[0]?.detail);
      if (member === undefined) throw new Error(`${nameOf(client)} is connected to no member`);
      return [client, member];
    }),
  );
}

/** Waits until every writer has begun a write after this call, and that write is acknowledged. */
function awaitWrites(clients: Clients, what: string): Promise<void> {
  const now = Date.now();
  const writers = clients.all.filter(({ kind }) => WRITERS.some((writer) => writer === kind));
  const hasWritten = (writer: Client): boolean => (reportsOf(writer, "written").at(-2)?.at ?? 0) > now;
  return clients.until(what, () => writers.every(hasWritten));
}

/** Returns the names of each group's nodes, once the watchers have reported all the events that they will get. */
async function readNodes({ clientPort }: Member, clients: Clients): Promise<string[][]> {
  await using zk = await connect(`127.0.0.1:${clientPort}`);
  await zk.sync("/");
  const nodes = await Promise.all(FOLDERS.map((folder) => zk.getChildren(folder)));
  const watchers = clients.all.filter(({ kind }) => kind === "watcher");
  // A watcher that is still reconnecting misses a marker, so it gets more.
  await clients.until("every watcher gets an event after the last write", async () => {
    const waiting = watchers.filter((one) => !reportsOf(one, "event").some(({ detail }) => detail.startsWith(MARKER)));
    for (const { group } of waiting)
      await zk.create(`${FOLDERS[group]}/${MARKER}`, "", { mode: "persistent_sequential" });
    return waiting.length === 0;
  });
  return nodes;
}
