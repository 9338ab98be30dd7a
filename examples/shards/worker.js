// A worker that shares a store's shards with its peers. It knows nothing of the simulation.
// GET /health answers 200 while it has a session, and 503 otherwise. On SIGTERM it hands its shards over.
import { createServer } from "node:http";
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "vivarium/connect";
import { Partitioner, Sessions } from "vivarium/recipes";

const { ZOOKEEPER = "localhost", STORE = "http://localhost:8080", SHARDS = "a,b,c,d,e", PORT = "3000" } = process.env;
const INTERVAL = 500;

// Stands for real work. The store refuses a token that is lower than one that it has seen for the shard.
async function work(shard, { signal, token }) {
  for (;;) {
    const body = JSON.stringify({ shard, token, worker: hostname() });
    const response = await fetch(STORE, { method: "POST", body, signal });
    // After an error, the partitioner calls this function again with a new token.
    if (!response.ok) throw new Error(`the store answered ${response.status} for the shard ${shard}`);
    await sleep(INTERVAL, undefined, { signal });
  }
}

const onError = (error) => console.error(error.message);
const sessions = new Sessions((carried) => connect(ZOOKEEPER, { sessionTimeout: 2000, ...carried }), { onError });
const shards = new Partitioner(sessions, "/shards", SHARDS.split(","), work, { onError });

const server = createServer((request, response) => {
  if (request.url !== "/health") return void response.writeHead(404).end();
  response.writeHead(sessions.state === "connected" ? 200 : 503, { "content-type": "application/json" });
  response.end(JSON.stringify({ state: sessions.state, shards: shards.owned }));
}).listen(Number(PORT));

async function stop() {
  server.close();
  // Without a connection, the shards move when the session expires.
  await shards.close({ signal: AbortSignal.timeout(2000) }).catch(onError);
  await sessions.close();
}
process.once("SIGTERM", () => void stop());
