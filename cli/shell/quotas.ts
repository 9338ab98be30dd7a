/** The shell's commands on quotas (Java: SetQuotaCommand, DelQuotaCommand, ListQuotaCommand). */
import { QUOTA_PATH } from "../../core/tree/paths.ts";
import { formatQuota, LIMITS, STATS } from "../../core/tree/quotas.ts";
import { CommandError, DONE } from "./types.ts";
import type { Command, CommandContext, Result } from "./types.ts";
import { UsageError } from "./parse.ts";
import type { Arguments } from "./parse.ts";
import type { Client } from "./quota-nodes.ts";
import { commit, deleteEmptyParents, exclusion, readQuota, writesToDelete, writesToSet } from "./quota-nodes.ts";
import { noneIfGone } from "./subtree.ts";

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

async function setQuota(context: CommandContext, call: Arguments): Promise<Result> {
  const path = call.words[0]!;
  const [[flag, text] = [], second] = [...call.values];
  if (flag === undefined || text === undefined) throw new UsageError("one limit is needed");
  if (second !== undefined) throw new UsageError("one limit at a time");
  if (!/^-?[0-9]+$/.test(text)) throw new CommandError("NumberFormatException happens when parsing the option value");
  // The node itself would exceed a count of 0. And -1 means no limit, which is set with delquota.
  const least = flag === "n" || flag === "N" ? 1 : 0;
  if (Number(text) < least) throw new CommandError(`the quota must be at least ${least}; use delquota to remove it`);
  await refusePath(context, path);
  await commit(context, async () => {
    const quota = await readQuota(context, path);
    const excluding = quota.limits === undefined ? [await exclusion(context)] : [];
    await refuseNesting(context, path);
    const present = quota.limits?.numbers ?? Object.keys(QUOTA_FLAGS).map((each) => limitOf(each, -1));
    const writes = await writesToSet(context, quota, new Map([...present, limitOf(flag, Number(text))]));
    return [...excluding, ...writes];
  });
  return DONE;
}

function limitOf(flag: string, value: number): [key: string, value: number] {
  return [QUOTA_FLAGS[flag as keyof typeof QUOTA_FLAGS], value];
}

async function refusePath({ zk, signal }: Client, path: string): Promise<void> {
  if (path === QUOTA_PATH || path.startsWith(`${QUOTA_PATH}/`)) {
    throw new CommandError(`cannot set a quota under the path: ${QUOTA_PATH}`);
  }
  if ((await zk.exists(path, { signal })) === null) throw new CommandError(`${path} does not exist.`);
  if (path === "/") throw new CommandError("the root cannot have a quota");
  const reserved = reservedNameIn(path);
  if (reserved !== undefined) throw new CommandError(`a path with the name ${reserved} cannot have a quota`);
}

/** Under /zookeeper/quota, a node with such a name would be a part of its parent's quota. */
function reservedNameIn(path: string): string | undefined {
  return path.split("/").find((name) => [LIMITS, STATS].includes(`/${name}`));
}

/** The server tracks only one quota on any path from the root. */
async function refuseNesting({ zk, signal }: Client, path: string): Promise<void> {
  for (let slash = path.lastIndexOf("/"); slash > 0; slash = path.lastIndexOf("/", slash - 1)) {
    const parent = path.slice(0, slash);
    if ((await zk.exists(QUOTA_PATH + parent + LIMITS, { signal })) !== null) {
      throw new CommandError(`${path} has a parent ${parent} which has a quota`);
    }
  }
  const visit = async (at: string): Promise<void> => {
    for (const child of await zk.getChildren(QUOTA_PATH + at, { signal }).catch(noneIfGone)) {
      if (`/${child}` === LIMITS && at !== path) throw new CommandError(`${path} has a child ${at} which has a quota`);
      await visit(`${at}/${child}`);
    }
  };
  await visit(path);
}

async function deleteQuota(context: CommandContext, call: Arguments): Promise<Result> {
  const path = call.words[0]!;
  const reserved = reservedNameIn(path);
  if (reserved !== undefined)
    throw new CommandError(
      `a path with the name ${reserved} cannot have a quota. To see what is there: ls -R ${QUOTA_PATH}`,
    );
  const hasExisted =
    path !== "/" &&
    (await (call.flags.size > 0 ? deleteLimits(context, path, call.flags) : deleteNodes(context, path)));
  if (!hasExisted) throw new CommandError(`quota for ${path} does not exist.`);
  return DONE;
}

function deleteLimits(client: Client, path: string, flags: Iterable<string>): Promise<boolean> {
  const unlimited = Array.from(flags, (flag) => limitOf(flag, -1));
  return commit(client, async () => {
    const quota = await readQuota(client, path);
    return quota.limits ? writesToSet(client, quota, new Map([...quota.limits.numbers, ...unlimited])) : [];
  });
}

/** The parents go afterwards. Within the multi, two commands could each keep a parent for the other's quota. */
async function deleteNodes(client: Client, path: string): Promise<boolean> {
  const hadNodes = await commit(client, () => writesToDelete(client, QUOTA_PATH + path));
  return (await deleteEmptyParents(client, QUOTA_PATH + path)) || hadNodes;
}

async function listQuota(context: CommandContext, call: Arguments): Promise<Result> {
  const path = call.words[0]!;
  const quota = await readQuota(context, path);
  const [limits, usage] = [quota.limits?.numbers, quota.stats?.numbers];
  const note = `absolute path is ${quota.node}${LIMITS}`;
  if (limits === undefined) {
    return { note: `${note}\nquota for ${path} does not exist.`, json: { limits: null, usage: null }, failed: true };
  }
  const lines = [`Output quota for ${path} ${formatQuota(limits)}`];
  if (usage !== undefined) lines.push(`Output stat for ${path} ${formatQuota(usage)}`);
  else
    context.inform(`The quota has no effect, because ${quota.node}${STATS} is missing. Repeat setquota to create it.`);
  const json = { limits: Object.fromEntries(limits), usage: usage === undefined ? null : Object.fromEntries(usage) };
  return { note, text: lines.join("\n"), json };
}
