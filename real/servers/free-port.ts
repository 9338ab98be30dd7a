/**
 * Loopback ports for servers that are killed and restarted. The ports are unbound in between, so each process
 * (each thread, which has its own modules) has blocks of ports to itself: it listens on the first port of each for as long as it lives.
 */
import { once } from "node:events";
import type { Server } from "node:net";
import { connect, createServer } from "node:net";
import { ExitCode, StartError } from "../../net/system/start-error.ts";

/** Below the ephemeral range, where an outgoing connection could take a server's port while it is down. */
const PORT_FIRST = 20_000;
/** Enough for a process that does not call {@link reservePorts}. */
const BLOCK_SIZE = 400;
const BLOCK_COUNT = 31;
/** The most that one process may reserve, which leaves blocks for the others. */
export const PORTS_MAX: number = 4 * (BLOCK_SIZE - 1);

/** The first port of each block of this process. */
const blocks: number[] = [];
/** The other ports of those blocks. The one that was handed out last is at the end. */
const ports: number[] = [];
let reserving: Promise<unknown> = Promise.resolve();

/** Claims blocks until {@link freePort} has `count` ports to choose from. */
export function reservePorts(count: number): Promise<void> {
  const reserved = reserving.then(async () => {
    while (ports.length < count) {
      const first = await claimBlock();
      blocks.push(first);
      ports.unshift(...Array.from({ length: BLOCK_SIZE - 1 }, (_, i) => first + 1 + i));
    }
  });
  reserving = Promise.allSettled([reserved]);
  return reserved;
}

/** A port that is unbound now and was not handed out recently by this process. */
export async function freePort(): Promise<number> {
  await reservePorts(1);
  for (let left = ports.length; left > 0; left--) {
    const port = ports.shift();
    if (port === undefined) break;
    ports.push(port);
    if (await isFree(port)) return port;
  }
  const ranges = blocks.map((first) => `from ${first} to ${first + BLOCK_SIZE - 1}`);
  throw new StartError(`no port ${ranges.join(" or ")} is free`, ExitCode.unexpected);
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
  const message = `processes with servers hold all ${BLOCK_COUNT} blocks of ports from ${PORT_FIRST} on, and there is room for no more`;
  throw new StartError(message, ExitCode.unexpected);
}

function listen(port: number): Promise<Server | undefined> {
  const server = createServer();
  return new Promise((resolve) => {
    server.once("error", () => resolve(undefined));
    server.listen({ port, host: "127.0.0.1", exclusive: true }, () => resolve(server));
  });
}
