// The same actors on TCP, with their files in ./replicas. Run: node examples/primary-backup/tcp.js
/** @import { Actor } from "vivarium/core" */
/** @import { Reply, Request } from "./actors.js" */
import { randomInt } from "node:crypto";
import { startActor } from "vivarium/server";
import { backup, client, primary } from "./actors.js";

/** @type {(name: string, actor: Actor) => Promise<{ address: string, stop(): Promise<unknown> }>} */
async function serve(name, actor) {
  const running = await startActor(actor, { directory: `replicas/${name}`, ports: { client: 0 } });
  return { address: `127.0.0.1:${running.ports.client}`, stop: () => running.stop() };
}

const second = await serve("backup", backup());
const first = await serve("primary", primary(second.address));
const addresses = { primary: first.address, backup: second.address };

/**
 * Makes the request until it gets a reply.
 * @param {Request} request
 */
async function call(request) {
  /** @type {(reply: Reply) => void} */
  let onReply;
  /** @type {Promise<Reply>} */
  const replied = new Promise((resolve) => (onReply = resolve));
  const running = await startActor(client(randomInt(2 ** 32), addresses, () => ({ request, onReply })));
  const reply = await replied;
  await running.stop();
  return reply;
}

await call({ f: "write", value: 7 });
console.log("wrote 7");
console.log("read", (await call({ f: "read" })).value);

await first.stop();
await second.stop();
