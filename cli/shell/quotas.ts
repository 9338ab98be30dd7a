/**
 * The shell's commands on quotas (Java: SetQuotaCommand, DelQuotaCommand, ListQuotaCommand). A quota is two nodes under
 * /zookeeper/quota: the limits, which the client writes, and the usage, which the server writes.
 */
import { isZooKeeperError } from "../../core/client/errors.ts";
import type { ZooKeeper } from "../../core/client/zookeeper.ts";
import { formatQuota, parseQuota } from "../../core/tree/quotas.ts";
import { CommandError, DONE } from "./types.ts";
import type { Command, CommandContext, Result } from "./types.ts";
import { UsageError } from "./parse.ts";
import type { Arguments } from "./parse.ts";
import { noneIfGone } from "./subtree.ts";

const ROOT = "/zookeeper/quota";
const LIMITS = "zookeeper_limits";
const STATS = "zookeeper_stats";
const QUOTA_FLAGS = { n: "count", b: "bytes", N: "countHardLimit", B: "byteHardLimit" } as const;

export const QUOTA_COMMANDS: readonly Command[] = [
  {
    name: "delquota",
    usage: "[-n|-b|-N|-B] path",
    options: { n: "flag", b: "flag", N: "flag", B: "flag" },
    words: [1, 1],
    run: deleteQuota,
  },
  { name: "listquota", usage: "path", options: {}, words: [1, 1], run: listQuota },
  {
    name: "setquota",
    usage: "-n|-b|-N|-B val path",
    options: { n: "value", b: "value", N: "value", B: "value" },
    words: [1, 1],
    run: setQuota,
  },
];

async function setQuota({ zk, signal }: CommandContext, call: Arguments): Promise<Result> {
  const path = call.words[0]!;
  const [[flag, text] = [], second] = [...call.values];
  if (flag === undefined || text === undefined) throw new UsageError("one limit is needed");
  if (second !== undefined) throw new UsageError("one limit at a time");
  if (!/^-?[0-9]+$/.test(text)) throw new CommandError("NumberFormatException happens when parsing the option value");
  // The node itself would exceed a count of 0. And -1 means no limit, which is set with delquota.
  const least = flag === "n" || flag === "N" ? 1 : 0;
  if (Number(text) < least) throw new CommandError(`the quota must be at least ${least}; use delquota to remove it`);
  if (path === ROOT || path.startsWith(`${ROOT}/`)) {
    throw new CommandError(`cannot set a quota under the path: ${ROOT}`);
  }
  if ((await zk.exists(path, { signal })) === null) throw new CommandError(`${path} does not exist.`);
  if (path === "/") throw new CommandError("the root cannot have a quota");
  await refuseNesting(zk, path, signal);
  const limit = [QUOTA_FLAGS[flag as keyof typeof QUOTA_FLAGS], Number(text)] as const;
  const present = await readQuota(zk, `${ROOT}${path}/${LIMITS}`, signal);
  if (present !== undefined) {
    await zk.setData(`${ROOT}${path}/${LIMITS}`, formatQuota(new Map([...present, limit])), { signal });
    return DONE;
  }
  let at = ROOT;
  for (const part of path.slice(1).split("/")) {
    at += `/${part}`;
    await zk.create(at, null, { signal }).catch(ignoreNodeExists);
  }
  const none = Object.values(QUOTA_FLAGS).map((key) => [key, -1] as const);
  // Sent together, so that Ctrl-C leaves no half of a quota.
  await Promise.all([
    zk.create(`${at}/${LIMITS}`, formatQuota(new Map([...none, limit])), { signal }),
    zk.create(`${at}/${STATS}`, "count=0,bytes=0", { signal }),
  ]);
  return DONE;
}

/** The server tracks only one quota on any path from the root. */
async function refuseNesting(zk: ZooKeeper, path: string, signal: AbortSignal): Promise<void> {
  for (let slash = path.lastIndexOf("/"); slash > 0; slash = path.lastIndexOf("/", slash - 1)) {
    const parent = path.slice(0, slash);
    if ((await zk.exists(`${ROOT}${parent}/${LIMITS}`, { signal })) !== null) {
      throw new CommandError(`${path} has a parent ${parent} which has a quota`);
    }
  }
  const visit = async (at: string): Promise<void> => {
    for (const child of await zk.getChildren(at, { signal }).catch(noneIfGone)) {
      if (child === LIMITS && at !== `${ROOT}${path}`) {
        throw new CommandError(`${path} has a child ${at.slice(ROOT.length)} which has a quota`);
      }
      await visit(`${at}/${child}`);
    }
  };
  await visit(`${ROOT}${path}`);
}

async function deleteQuota({ zk, signal }: CommandContext, call: Arguments): Promise<Result> {
  const path = call.words[0]!;
  const node = `${ROOT}${path}`;
  const present = await readQuota(zk, `${node}/${LIMITS}`, signal);
  if (present === undefined) throw new CommandError(`quota for ${path} does not exist.`);
  if (call.flags.size > 0) {
    for (const flag of call.flags) present.set(QUOTA_FLAGS[flag as keyof typeof QUOTA_FLAGS], -1);
    await zk.setData(`${node}/${LIMITS}`, formatQuota(present), { signal });
    return DONE;
  }
  const names = (await zk.getChildren(node, { signal })).filter((name) => name === LIMITS || name === STATS);
  await Promise.all(names.map((name) => zk.delete(`${node}/${name}`, { signal })));
  // Delete the empty ancestors, up to the first that still leads to another quota.
  for (let at = node; at !== ROOT; at = at.slice(0, at.lastIndexOf("/"))) {
    const gone = await zk.delete(at, { signal }).then(
      () => true,
      (error: unknown) => {
        if (isZooKeeperError(error, "NOTEMPTY")) return false;
        throw error;
      },
    );
    if (!gone) break;
  }
  return DONE;
}

async function listQuota({ zk, signal }: CommandContext, call: Arguments): Promise<Result> {
  const path = call.words[0]!;
  const node = `${ROOT}${path === "/" ? "" : path}`;
  const limits = await readQuota(zk, `${node}/${LIMITS}`, signal);
  const note = `absolute path is ${node}/${LIMITS}`;
  if (limits === undefined) {
    return { note: `${note}\nquota for ${path} does not exist.`, json: { limits: null, usage: null }, failed: true };
  }
  const usage = await readQuota(zk, `${node}/${STATS}`, signal);
  const lines = [`Output quota for ${path} ${formatQuota(limits)}`];
  if (usage !== undefined) lines.push(`Output stat for ${path} ${formatQuota(usage)}`);
  const json = { limits: Object.fromEntries(limits), usage: usage === undefined ? null : Object.fromEntries(usage) };
  return { note, text: lines.join("\n"), json };
}

async function readQuota(zk: ZooKeeper, path: string, signal: AbortSignal): Promise<Map<string, number> | undefined> {
  try {
    return parseQuota((await zk.getData(path, { signal })).data);
  } catch (error) {
    if (isZooKeeperError(error, "NONODE")) return undefined;
    throw error;
  }
}

function ignoreNodeExists(error: unknown): void {
  if (!isZooKeeperError(error, "NODEEXISTS")) throw error;
}
