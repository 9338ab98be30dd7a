/** The port of a server that is down is not handed out again. */
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { expect, test } from "vitest";
import { moduleUrl } from "../../support/project.ts";

const MODULE = moduleUrl("real/servers/free-port");
const ASKS = `import(${JSON.stringify(MODULE)}).then(async ({ freePort }) => {
  const ports = [];
  for (let i = 0; i < 50; i++) ports.push(await freePort());
  const { parentPort } = require("node:worker_threads");
  parentPort.on("message", () => parentPort.close());
  parentPort.postMessage(ports);
})`;

test("threads of one process are given different free ports, even before any of them binds its port", async () => {
  const threads = [1, 2, 3].map(() => new Worker(ASKS, { eval: true }));
  const given = await Promise.all(threads.map(async (thread) => (await once(thread, "message"))[0] as number[]));
  expect(new Set(given.flat()).size).toBe(150);
  const gone = threads.map((thread) => once(thread, "exit"));
  // A thread's reserved block must not keep it alive.
  for (const thread of threads) thread.postMessage("end");
  await Promise.all(gone);
});
