/**
 * Loopback ports for servers that are killed and restarted. The ports are unbound in between, so each process
 * (each thread, which has its own modules) has a block of ports to itself: it listens on the first one for as long as it lives.
 */
import { once } from "node:events";
import type { Server } from "node:net";
import { connect, createServer } from "node:net";
import { ExitCode, StartError } from "../../net/system/start-error.ts";

/** Below the ephemeral range, where an outgoing connection could take a server's port while it is down. */
const PORT_FIRST = 20_000;
/** More than one process ever uses at once. */
const BLOCK_SIZE = 400;
const BLOCK_COUNT = 31;

let block: Promise<number> | undefined;
let given = 0;

/** A port that is unbound now and was not handed out recently by this process. */
export async function freePort(): Promise<number> {
  const first = await (block ??= claimBlock());
  for (let tries = 1; tries < BLOCK_SIZE; tries++) {
    const port = first + 1 + (given++ % (BLOCK_SIZE - 1));
    if (await isFree(port)) return port;
  }
  throw new StartError(`no port from ${first} to ${first + BLOCK_SIZE - 1} is free`, ExitCode.unexpected);
}

export async function isFree(port: number): Promise<boolean> {
  const server = await listen(port);
  if (server === undefined) return false;
  server.close();
  await once(server, "close");
  // macOS and Windows let a listener on 127.0.0.1 take the connections of one that is bound to every interface.
  return process.platform === "linux" || !(await answers(port));
}

function answers(port: number): Promise<boolean> {
  const socket = connect(port, "127.0.0.1");
  return new Promise<boolean>((resolve) => {
    socket.once("connect", () => resolve(true)).on("error", () => resolve(false));
  }).finally(() => socket.destroy());
}

async function claimBlock(): Promise<number> {
  for (let tries = 0; tries < BLOCK_COUNT; tries++) {
    const first = PORT_FIRST + ((process.pid + tries) % BLOCK_COUNT) * BLOCK_SIZE;
    const holder = await listen(first);
    if (holder === undefined) continue;
    holder.unref();
    return first;
  }
  const message = `${BLOCK_COUNT} processes have servers on the ports from ${PORT_FIRST} on, and there is room for no more`;
  throw new StartError(message, ExitCode.unexpected);
}

function listen(port: number): Promise<Server | undefined> {
  const server = createServer();
  return new Promise((resolve) => {
    server.once("error", () => resolve(undefined));
    server.listen({ port, host: "127.0.0.1", exclusive: true }, () => resolve(server));
  });
}
