// An ordinary service that knows nothing of the simulation. The elected instance appends to a list in the store.
import { createServer } from "node:http";
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "vivarium/connect";
import { LeaderElection, type Lock, Sessions } from "vivarium/recipes";

const { ZOOKEEPER = "localhost", STORE = "http://localhost:8080/", FENCING, PORT = "3000" } = process.env;
const INTERVAL = 250;
let term: Lock | undefined;

createServer((_, response) => response.end(term?.held ? "leader" : "standby")).listen(Number(PORT));

async function callStore({ token }: Lock, init: RequestInit): Promise<string[]> {
  const headers: Record<string, string> = FENCING === "on" ? { "fencing-token": String(token) } : {};
  const response = await fetch(STORE, { ...init, headers });
  if (!response.ok) throw new Error(`the store answered ${response.status}`);
  return (await response.json()) as string[];
}

async function append(lock: Lock): Promise<void> {
  const entries = await callStore(lock, { method: "GET" });
  // This instance may be paused and deposed right here. Checking the lock again would only narrow the window.
  await callStore(lock, { method: "PUT", body: JSON.stringify([...entries, hostname()]) });
}

const sessions = new Sessions((carried) => connect(ZOOKEEPER, { sessionTimeout: 1000, ...carried }));

await new LeaderElection(sessions, "/leader", { id: hostname() }).run(async (lock) => {
  for (term = lock; lock.held; await sleep(INTERVAL)) await append(lock);
});
