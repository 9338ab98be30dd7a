/** The command `top`: the largest subtrees, and the busiest sessions of this server. Not in Apache. */
import { setTimeout as delay } from "node:timers/promises";
import { formatSession, SESSION_NONE } from "../../core/base/ids.ts";
import { pathFault } from "../../core/protocol/paths.ts";
import { largestSubtrees } from "../../core/server/monitoring/largest-subtrees.ts";
import type { LargestSubtrees } from "../../core/server/monitoring/largest-subtrees.ts";
import { lastOperation } from "../../core/server/monitoring/connection-line.ts";
import { Ranking } from "../../core/server/monitoring/ranking.ts";
import { NO_NODE } from "../../core/tree/data-tree.ts";
import { CommandError, NOT_SERVING, serving } from "./command.ts";
import type { Command, Fields, ServingCall } from "./command.ts";
import { takeTurn } from "./json.ts";
import { showingPaths } from "./paths.ts";

const PARAMETERS = ["path", "depth", "limit", "seconds"];

export const TOP_COMMAND: Command = showingPaths(serving("top", report));

async function report(call: ServingCall): Promise<Fields> {
  const { query, state, response } = call;
  for (const name of query.keys()) {
    if (!PARAMETERS.includes(name))
      throw new CommandError(400, `Unknown parameter "${name}"; top takes ${PARAMETERS.join(", ")}`);
    if (query.getAll(name).length > 1) throw new CommandError(400, `The parameter ${name} is given more than once`);
  }
  const path = query.get("path") ?? "/";
  const fault = pathFault(path);
  if (fault !== undefined) throw new CommandError(400, `Invalid path: ${fault}`);
  const depth = whole(query, "depth", 1, 100) ?? Infinity;
  const limit = whole(query, "limit", 1, 100) ?? 10;
  const seconds = whole(query, "seconds", 0, 10) ?? 1;
  // `nc -N` closes its end after the request. If Node read that now, it would end the connection before the reply.
  // Its parser resumes the socket at the end of the request, so this has to come later.
  await Promise.resolve();
  response.socket?.pause();
  requireServing(call);
  const top = state.tree.find(path);
  if (top === NO_NODE) throw new CommandError(404, `There is no node ${path}`);
  const { count: nodes, bytes } = state.tree.usage(top);
  const { byNodes, byBytes } = await inSlices(call, largestSubtrees(state.tree, top, depth, limit));
  const sessions = await busiestSessions(call, seconds, limit);
  return { path, nodes, bytes, subtrees_by_nodes: byNodes, subtrees_by_bytes: byBytes, seconds, sessions };
}

function whole(query: URLSearchParams, name: string, least: number, most: number): number | undefined {
  const text = query.get(name);
  if (text === null) return undefined;
  if (/^\d+$/.test(text) && Number(text) >= least && Number(text) <= most) return Number(text);
  throw new CommandError(400, `${name} must be a whole number from ${least} to ${most}, not "${text}"`);
}

/** The first slice runs at once, while the node that the walk begins with is known to exist. */
async function inSlices(call: ServingCall, walk: Generator<void, LargestSubtrees>): Promise<LargestSubtrees> {
  try {
    for (let step = walk.next(); ; step = walk.next()) {
      if (step.done === true) return step.value;
      await takeTurn();
      requireServing(call);
    }
  } finally {
    walk.return(undefined as never);
  }
}

/** With 0 `seconds`, counts since each connection was opened. */
async function busiestSessions(call: ServingCall, seconds: number, limit: number): Promise<readonly Fields[]> {
  const { port } = call;
  const before = new Map<unknown, readonly [received: number, sent: number]>();
  if (seconds > 0) {
    await takeTurn();
    for (const link of port.links()) before.set(link.conn, [link.packetsReceived, link.packetsSent]);
    await delay(seconds * 1000, undefined, { ref: false });
  }
  await takeTurn();
  requireServing(call);
  const ranking = new Ranking<Fields & { readonly packets_received: number; readonly packets_sent: number }>(
    limit,
    (row) => row.packets_received + row.packets_sent,
  );
  for (const link of port.links()) {
    const [receivedBefore, sentBefore] = before.get(link.conn) ?? [0, 0];
    const [received, sent] = [growth(receivedBefore, link.packetsReceived), growth(sentBefore, link.packetsSent)];
    if (link.session === SESSION_NONE || !ranking.admits(received + sent)) continue;
    ranking.add({
      session: formatSession(link.session),
      remote_socket_address: link.remote,
      packets_received: received,
      packets_sent: sent,
      outstanding_requests: link.outstanding,
      last_operation: lastOperation(link),
    });
  }
  return ranking.items;
}

/** `crst` may have reset the counter meanwhile. */
function growth(before: number, now: number): number {
  return now >= before ? now - before : now;
}

/** A member that has left its role may have freed or replaced the tree. */
function requireServing({ instance, state }: ServingCall): void {
  if (instance.monitor.status().state !== state) throw new CommandError(200, NOT_SERVING);
}
