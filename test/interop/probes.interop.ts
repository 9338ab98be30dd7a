/**
 * Runs the simulator's conformance probes against Apache ZooKeeper over real sockets, to check that they expect
 * Apache's behaviour.
 */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { MessageChannel, Worker } from "node:worker_threads";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { ServerConfig } from "../../core/config.ts";
import { ENSEMBLE_NAME, SASL_USER, SUPER_USER } from "../../sim/scenario/credentials.ts";
import { digestIdOf } from "../../sim/workload/encode.ts";
import type { Order, Outcome, ProbeName, ThreadData } from "./support/probe-thread.ts";
import { temporaryDirectory } from "./support/processes.ts";
import { type RunningServer, startServer } from "./support/servers.ts";
import { sample } from "../support/size.ts";

const CONFIG = { tickTime: 200, minSessionTimeout: 400, maxSessionTimeout: 60_000, extendedTypesEnabled: true };
const AUTH = "org.apache.zookeeper.server.auth";

const directory = temporaryDirectory("probes");
const { port1: port, port2: threadPort } = new MessageChannel();
const posted = new Int32Array(new SharedArrayBuffer(4));
const sockets: Socket[] = [];
let server: RunningServer;
let thread: Worker;

async function start({ enforceQuota = false }: Partial<ServerConfig>): Promise<void> {
  const jaas = join(directory, "jaas.conf");
  writeFileSync(jaas, `Server { ${AUTH}.DigestLoginModule required user_${SASL_USER}="secret"; };`);
  server = await startServer("apache", {
    directory,
    config: {
      ...CONFIG,
      enforceQuota,
      "fips-mode": false,
      ensembleAuthName: ENSEMBLE_NAME,
      "DigestAuthenticationProvider.superDigest": digestIdOf(SUPER_USER),
      "authProvider.1": `${AUTH}.SASLAuthenticationProvider`,
      "authProvider.2": `${AUTH}.EnsembleAuthenticationProvider`,
      "authProvider.3": `${AUTH}.X509AuthenticationProvider`,
    },
    properties: { "java.security.auth.login.config": jaas },
  });
}

function post(outcome: Outcome): void {
  port.postMessage(outcome);
  Atomics.add(posted, 0, 1);
  Atomics.notify(posted, 0);
}

async function execute(order: Order): Promise<void> {
  if (order.kind === "restart") {
    await server.kill();
    await start(order.config);
    return post({ kind: "restarted" });
  }
  const { conn } = order;
  if (order.kind === "send") sockets[conn]!.write(order.bytes);
  else if (order.kind !== "connect") sockets[conn]![order.kind]();
  else {
    sockets[conn] = connect({ port: server.port, host: "127.0.0.1", noDelay: true })
      .on("connect", () => post({ kind: "open", conn }))
      .on("data", (bytes) => post({ kind: "received", conn, bytes }))
      .on("error", () => {})
      .on("close", () => post({ kind: "closed", conn }));
  }
}

beforeAll(async () => {
  const file = new URL("./support/probe-thread.ts", import.meta.url);
  const workerData: ThreadData = { port: threadPort, posted, config: CONFIG };
  thread = new Worker(file, { workerData, transferList: [threadPort] });
  port.on("message", (order: Order) => void execute(order));
  await start({});
});
afterAll(() => Promise.all([thread.terminate(), server.kill()]));

test.each<[ProbeName, number[]]>([
  // This one runs first, because it counts the nodes.
  ["requests", [1]],
  ["identities", [1]],
  ["sasl", [1]],
  ["resume", sample([1, 2, 3, 4])],
  ["silence", [1]],
  ["malformed", sample([1, 2, 3, 4])],
  ["flood", [1]],
  ["acls", [1, 2, 3, 4]],
  ["logins", [1, 2, 3, 4, 5, 6, 7, 8]],
  ["words", [1]],
  ["permissions", [1]],
  ["quotas", [1]],
])("Apache's server passes the conformance check %s", async (name, seeds) => {
  for (const seed of seeds) {
    thread.postMessage({ name, seed });
    expect(await once(thread, "message"), `seed ${seed}`).toEqual(["passed"]);
  }
});
