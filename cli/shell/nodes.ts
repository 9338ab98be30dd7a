/** The shell's commands on nodes and their ACLs (Java: org.apache.zookeeper.cli). */
import type { Acl, Stat } from "../../core/protocol/data.ts";
import type { CreateMode } from "../../core/client/operations.ts";
import type { WatcherType, WatchListener } from "../../core/client/events.ts";
import { CommandError, DONE, withStat } from "./types.ts";
import type { Command, CommandContext, Result } from "./types.ts";
import { aclJson, dataJson, formatAcl, formatList, formatStat, hexDump, parseAcl, statJson } from "./format.ts";
import { numberOf, UsageError } from "./parse.ts";
import type { Arguments } from "./parse.ts";
import { deleteSubtree, listSubtree, setAclRecursively } from "./subtree.ts";

const DELETE_BATCH = 1000;

export const NODE_COMMANDS: readonly Command[] = [
  {
    name: "addWatch",
    usage:
      "[-m mode] path # optional mode is one of [PERSISTENT, PERSISTENT_RECURSIVE] - default is PERSISTENT_RECURSIVE",
    options: { m: "value" },
    words: [1, 1],
    run: addWatch,
  },
  {
    name: "create",
    usage: "[-s] [-e] [-c] [-t ttl] path [data] [acl]",
    options: { s: "flag", e: "flag", c: "flag", t: "value" },
    words: [1, 3],
    run: create,
  },
  { name: "delete", usage: "[-v version] path", options: { v: "value" }, words: [1, 1], run: deleteNode },
  { name: "deleteall", usage: "path [-b batch size]", options: { b: "value" }, words: [1, 1], run: deleteAll },
  {
    name: "get",
    usage: "[-s] [-w] [-b] [-x] path",
    options: { s: "flag", w: "flag", b: "flag", x: "flag" },
    words: [1, 2],
    run: get,
  },
  { name: "getAcl", usage: "[-s] path", options: { s: "flag" }, words: [1, 1], run: getAcl },
  { name: "getAllChildrenNumber", usage: "path", options: {}, words: [1, 1], run: getAllChildrenNumber },
  { name: "getEphemerals", usage: "[path]", options: {}, words: [0, 1], run: getEphemerals },
  { name: "ls", usage: "[-s] [-w] [-R] path", options: { s: "flag", w: "flag", R: "flag" }, words: [1, 2], run: ls },
  {
    name: "removewatches",
    usage: "path [-c|-d|-p|-r|-a] [-l]",
    options: { c: "flag", d: "flag", p: "flag", r: "flag", a: "flag", l: "flag" },
    words: [1, 1],
    run: removeWatches,
  },
  {
    name: "set",
    usage: "path data [-s] [-v version] [-b]",
    options: { s: "flag", v: "value", b: "flag" },
    words: [2, 2],
    run: set,
  },
  {
    name: "setAcl",
    usage: "[-s] [-v version] [-R] path acl",
    options: { s: "flag", v: "value", R: "flag" },
    words: [2, 2],
    run: setAcl,
  },
  { name: "stat", usage: "[-w] path", options: { w: "flag" }, words: [1, 2], run: stat },
  { name: "sync", usage: "path", options: {}, words: [1, 1], run: sync },
];

function versionOf(call: Arguments): number | undefined {
  const text = call.values.get("v");
  return text === undefined ? undefined : numberOf(text, "version");
}

function statIfAsked(call: Arguments, stat: Stat): { text: string | undefined; json: Record<string, unknown> } {
  return call.flags.has("s")
    ? { text: formatStat(stat), json: { stat: statJson(stat) } }
    : { text: undefined, json: {} };
}

/** `-w`, or a second word as before 3.5: tutorials and scripts still say `get /a true`, and zkCli still takes it. */
function watchIfAsked({ watch, warn }: CommandContext, call: Arguments): WatchListener | undefined {
  const [path, more] = call.words;
  if (more !== undefined) warn(`"${more}" is taken for -w, a watch on ${path}; write -w instead`);
  return more !== undefined || call.flags.has("w") ? watch : undefined;
}

/** zkCli stores what it understood of an ACL, which can deny every client access for good. */
function aclOf(text: string, warn: CommandContext["warn"]): Acl[] {
  let isPartial = false;
  const acl = parseAcl(text, (message) => {
    warn(message);
    // The x of Unix's rwx stands for no permission here, so none is lost.
    isPartial ||= message !== "Unknown perm type: x";
  });
  // The server refuses an empty ACL.
  if (isPartial && acl.length > 0)
    throw new CommandError("Not run: an ACL is scheme:id:perms[,…], with perms from cdrwa");
  return acl;
}

async function addWatch({ zk, watch, signal }: CommandContext, call: Arguments): Promise<Result> {
  const mode = call.values.get("m")?.toUpperCase() ?? "PERSISTENT_RECURSIVE";
  if (mode !== "PERSISTENT" && mode !== "PERSISTENT_RECURSIVE") throw new UsageError(`no such mode: ${mode}`);
  await zk.addWatch(call.words[0]!, mode === "PERSISTENT" ? "persistent" : "persistentRecursive", watch, { signal });
  return DONE;
}

async function create({ zk, warn, signal }: CommandContext, call: Arguments): Promise<Result> {
  const { flags, values, words } = call;
  const [path = "", data = null, acl] = words;
  const ttl = values.get("t");
  if (ttl !== undefined && flags.has("e")) throw new UsageError("TTLs cannot be used with Ephemeral znodes");
  if (flags.has("c") && (flags.has("e") || flags.has("s") || ttl !== undefined)) {
    throw new UsageError("-c cannot be combined with -s or -e. Containers cannot be ephemeral or sequential.");
  }
  const kind: CreateMode = flags.has("e") ? "ephemeral" : "persistent";
  const mode: CreateMode = flags.has("c") ? "container" : flags.has("s") ? `${kind}_sequential` : kind;
  const created = await zk.create(path, data, {
    mode,
    acl: acl === undefined ? undefined : aclOf(acl, warn),
    ttl: ttl === undefined ? undefined : numberOf(ttl, "ttl"),
    signal,
  });
  return { note: `Created ${created}`, json: { path: created } };
}

async function deleteNode({ zk, signal }: CommandContext, call: Arguments): Promise<Result> {
  await zk.delete(call.words[0]!, { version: versionOf(call), signal });
  return DONE;
}

async function deleteAll(context: CommandContext, call: Arguments): Promise<Result> {
  const batchText = call.values.get("b");
  const batch = batchText === undefined ? DELETE_BATCH : numberOf(batchText, "batch size");
  if (batch < 1) throw new UsageError("the batch size is at least 1");
  return deleteSubtree(context, call.words[0]!, batch);
}

async function get(context: CommandContext, call: Arguments): Promise<Result> {
  const { flags, words } = call;
  const { data, stat } = await context.zk.getData(words[0]!, {
    watch: watchIfAsked(context, call),
    signal: context.signal,
  });
  const bytes = Buffer.from(data ?? "null");
  const shown = flags.has("b") ? bytes.toString("base64") : flags.has("x") ? hexDump(bytes) : bytes.toString();
  const asked = statIfAsked(call, stat);
  const content = flags.has("b") ? { data: data && bytes.toString("base64"), encoding: "base64" } : dataJson(data);
  return { text: withStat(shown, asked.text), json: { ...content, ...asked.json } };
}

async function getAcl({ zk, signal }: CommandContext, call: Arguments): Promise<Result> {
  const { acl, stat } = await zk.getACL(call.words[0]!, { signal });
  const asked = statIfAsked(call, stat);
  return { text: withStat(formatAcl(acl), asked.text), json: { acl: aclJson(acl), ...asked.json } };
}

async function getAllChildrenNumber({ zk, signal }: CommandContext, call: Arguments): Promise<Result> {
  const count = await zk.getAllChildrenNumber(call.words[0]!, { signal });
  return { text: String(count), json: { count } };
}

async function getEphemerals({ zk, signal }: CommandContext, call: Arguments): Promise<Result> {
  const ephemerals = await zk.getEphemerals(call.words[0], { signal });
  return { text: formatList(ephemerals), json: { ephemerals } };
}

async function ls(context: CommandContext, call: Arguments): Promise<Result> {
  const path = call.words[0]!;
  const watch = watchIfAsked(context, call);
  if (call.flags.has("R")) return listSubtree(context, path, watch);
  const { children, stat } = await context.zk.getChildren2(path, { watch, signal: context.signal });
  children.sort();
  const asked = statIfAsked(call, stat);
  return { text: withStat(formatList(children), asked.text), json: { children, ...asked.json } };
}

async function removeWatches({ zk, signal }: CommandContext, call: Arguments): Promise<Result> {
  const types: Readonly<Record<string, WatcherType>> = {
    c: "children",
    d: "data",
    p: "persistent",
    r: "persistentRecursive",
    a: "any",
  };
  // Ignore -l (remove locally even without a connection), because this client always does that.
  const asked = [...call.flags].filter((flag) => flag !== "l");
  if (asked.length > 1) throw new UsageError("one type of watch at a time");
  await zk.removeAllWatches(call.words[0]!, asked.length === 0 ? "any" : types[asked[0]!]!, { signal });
  return DONE;
}

async function set({ zk, signal }: CommandContext, call: Arguments): Promise<Result> {
  const [path = "", text = ""] = call.words;
  const data = call.flags.has("b") ? decodeBase64(text) : text;
  const stat = await zk.setData(path, data, { version: versionOf(call), signal });
  return { text: statIfAsked(call, stat).text, json: { stat: statJson(stat) } };
}

function decodeBase64(text: string): Uint8Array {
  // A last group of one character holds no whole byte: the text was cut off.
  const digits = /^([A-Za-z0-9+/]*)={0,2}$/.exec(text)?.[1];
  if (digits === undefined || digits.length % 4 === 1) throw new CommandError("the data is not base64");
  return Buffer.from(text, "base64");
}

async function setAcl(context: CommandContext, call: Arguments): Promise<Result> {
  const { zk, warn, signal } = context;
  const [path = "", text = ""] = call.words;
  const acl = aclOf(text, warn);
  if (call.flags.has("R")) return setAclRecursively(context, path, acl, versionOf(call));
  const stat = await zk.setACL(path, acl, { version: versionOf(call), signal });
  return { text: statIfAsked(call, stat).text, json: { stat: statJson(stat) } };
}

async function stat(context: CommandContext, call: Arguments): Promise<Result> {
  const path = call.words[0]!;
  const found = await context.zk.exists(path, { watch: watchIfAsked(context, call), signal: context.signal });
  if (found === null) throw new CommandError(`Node does not exist: ${path}`);
  return { text: formatStat(found), json: { stat: statJson(found) } };
}

async function sync({ zk, signal }: CommandContext, call: Arguments): Promise<Result> {
  await zk.sync(call.words[0]!, { signal });
  return { text: "Sync is OK", json: DONE.json };
}
