/** What other clients do while the bystander reads. Sizes are multiplied by `scale`. */
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import type { ZooKeeper } from "../../core/client/index.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { connect } from "../../net/client/client.ts";
import { request, ThinClient } from "./thin-client.ts";

export interface Site {
  readonly port: number;
  readonly adminPort: number;
  readonly scale: number;
  /** Records the bystander's longest wait during `work`. */
  readonly measure: (name: string, work: () => Promise<unknown>) => Promise<void>;
}

const HERD = 1000;
/** About 128 KiB, as Java's client sends them. */
const WATCHES_PER_REQUEST = 5000;
const WORDS = ["conf", "cons", "dirs", "dump", "envi", "mntr", "ruok", "srvr", "stat", "wchc", "wchp", "wchs"];
const COMMANDS = ["connections", "dump", "monitor", "stats", "watch_summary", "watches", "watches_by_path"];

export const LOADS = ["herd", "reconnect", "monitoring", "backup", "session"] as const;
export type Load = (typeof LOADS)[number];

export async function runLoads(site: Site, loads: readonly Load[]): Promise<void> {
  const root = `/x${site.scale}`;
  const wants = (...some: Load[]): boolean => some.some((load) => loads.includes(load));
  const zk = await connect(`127.0.0.1:${site.port}`, { sessionTimeout: 40_000, requestTimeout: 120_000 });
  for (const path of [root, `${root}/queue`, `${root}/members`]) await zk.create(path);
  if (wants("herd", "backup")) await fill(zk, `${root}/queue`, 100_000 * site.scale, false);
  if (wants("herd")) await herd(site, `${root}/queue`);
  if (wants("reconnect")) await reconnect(site);
  if (wants("monitoring", "backup", "session")) await fill(zk, `${root}/members`, 200_000 * site.scale, true);
  if (wants("monitoring")) await monitoring(site);
  if (wants("backup")) await site.measure("backup", () => command(site, "snapshot"));
  if (wants("session")) await site.measure("end of a session with 200,000 ephemerals", () => zk.close());
  else await zk.close();
}

async function fill(zk: ZooKeeper, parent: string, count: number, ephemeral: boolean): Promise<void> {
  for (let from = 0; from < count; from += 1000) {
    const multi = zk.transaction();
    for (let i = from; i < from + 1000; i++)
      multi.create(`${parent}/t${1_000_000 + i}`, null, { mode: ephemeral ? "ephemeral" : "persistent" });
    await multi.commit();
  }
}

async function connectMany(port: number, count: number): Promise<ThinClient[]> {
  const clients: ThinClient[] = [];
  while (clients.length < count) {
    clients.push(...(await Promise.all(Array.from({ length: 20 }, () => ThinClient.connect(port)))));
  }
  return clients;
}

async function herd({ port, measure }: Site, path: string): Promise<void> {
  const clients = await connectMany(port, HERD);
  const listing = request(OpCode.getChildren, (w) => {
    w.string(path);
    w.boolean(false);
  });
  await measure("1,000 clients list 100,000 children", () =>
    Promise.all(clients.map((client) => client.call([listing]))),
  );
  await Promise.all(clients.map((client) => client.close()));
}

/** The requests with which a client that has reconnected sets `count` watches on missing nodes. */
function setWatches(prefix: string, count: number): Uint8Array[] {
  return Array.from({ length: Math.ceil(count / WATCHES_PER_REQUEST) }, (_, batch) =>
    request(OpCode.setWatches, (w) => {
      w.long(0);
      w.int(0);
      w.int(WATCHES_PER_REQUEST);
      for (let i = 0; i < WATCHES_PER_REQUEST; i++) w.string(`${prefix}/${batch * WATCHES_PER_REQUEST + i}`);
      w.int(0);
    }),
  );
}

async function reconnect({ port, scale, measure }: Site): Promise<void> {
  const requests = setWatches("/missing/node", 300_000 * scale);
  const [before, after] = [await ThinClient.connect(port), await ThinClient.connect(port)];
  await before.call(requests);
  await measure("reconnect with 300,000 watches", () => {
    before.drop();
    return after.call(requests);
  });
  await after.close();
}

async function monitoring(site: Site): Promise<void> {
  const clients = await connectMany(site.port, 20);
  for (const [i, client] of clients.entries()) await client.call(setWatches(`/missing/${i}`, 50_000 * site.scale));
  for (const word of WORDS) await site.measure(`${word} with 1,000,000 watches`, () => fourLetterWord(site, word));
  for (const name of COMMANDS) await site.measure(`/commands/${name}`, () => command(site, name));
  for (const client of clients) await client.close();
}

async function fourLetterWord({ port }: Site, word: string): Promise<void> {
  const socket = net.connect(port, "127.0.0.1").resume();
  socket.write(word);
  await once(socket, "end");
  if (socket.bytesRead === 0) throw new Error(`no answer to ${word}`);
}

async function command({ adminPort }: Site, name: string): Promise<void> {
  const asked = http.get(`http://127.0.0.1:${adminPort}/commands/${name}`, {
    headers: { authorization: "digest root:secret" },
  });
  const [response] = (await once(asked, "response")) as [http.IncomingMessage];
  await once(response.resume(), "end");
  if (response.statusCode !== 200) throw new Error(`status ${response.statusCode} for ${name}`);
}
