/** `vivarium data export`: a subtree as it was, from a server's files or a backup. It is inexact only on request. */
import { formatSession } from "../../core/base/ids.ts";
import { cite } from "../../core/base/manual.ts";
import { shellQuote } from "../../core/base/printable.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import type { Scope } from "../../core/storage/past/by-session.ts";
import { aclsSetBy, deletedBy, firstChange } from "../../core/storage/past/by-session.ts";
import type { PastFiles, Target } from "../../core/storage/past/files.ts";
import { follows, loggedFrom } from "../../core/storage/past/files.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { subtreeOf } from "../../core/storage/past/nodes.ts";
import { reachOf } from "../../core/storage/past/reach.ts";
import type { PastTree } from "../../core/storage/past/replay.ts";
import { newestTree, treeAt, treeAtTime, treeBefore, unprovenTree } from "../../core/storage/past/tree-at.ts";
import { pathsWithoutAcl } from "../../core/storage/snapshot/missing-acls.ts";
import { isSameAcl } from "../../core/tree/acl-cache.ts";
import { NO_NODE } from "../../core/tree/data-tree.ts";
import { isAtOrBelow, ZOOKEEPER_PATH } from "../../core/tree/paths.ts";
import { plural } from "../../sim/base/text.ts";
import type { ExportHead } from "../undo/format.ts";
import { NODES_BYTES_MAX } from "../undo/memory.ts";
import { whyUnusable, writeExport } from "../undo/write.ts";
import type { LogDirOption } from "./arguments.ts";
import { refuse } from "./arguments.ts";
import * as past from "./past.ts";
import { formatMoment, note } from "./past.ts";
import { hex } from "./records.ts";
import { MORE_MEMORY } from "../../net/system/large-file.ts";

/** An upper estimate of the heap that a node of a session takes, without its path. */
const NODE_BYTES = 330;

/** By the name of the option, which is also the field of the export's head. */
const MISTAKES = {
  deletedBy: {
    flag: "--deleted-by",
    type: OpCode.delete,
    find: deletedBy,
    txn: "delete",
    changed: "deleted",
    again: "again after a client had created it anew",
    contents: ", with their parents. Each is as it was when it was deleted",
  },
  aclsSetBy: {
    flag: "--acls-set-by",
    type: OpCode.setACL,
    find: aclsSetBy,
    txn: "setAcl",
    changed: "changed",
    again: "again with another ACL",
    contents: ". Each has its ACL from just before that, and no data",
  },
} as const;
type Mistake = keyof typeof MISTAKES;

export interface ExportOptions extends LogDirOption {
  readonly at?: string;
  readonly before?: string;
  readonly deletedBy?: string;
  readonly aclsSetBy?: string;
  readonly since?: string;
  readonly until?: string;
  readonly kept?: string;
  readonly inexact?: true;
  readonly out?: string;
}

interface Found {
  readonly head: ExportHead;
  readonly nodes: Iterable<ExportedNode>;
  /** Completes "Exported 3 nodes". */
  readonly what: string;
}

/** False if the export is refused. */
export async function exportSubtree(source: string, given: string, options: ExportOptions): Promise<boolean> {
  const root = past.pathArgument(given);
  const mistake: Mistake = options.aclsSetBy === undefined ? "deletedBy" : "aclsSetBy";
  const id = options[mistake];
  if (isAtOrBelow(root, ZOOKEEPER_PATH) && mistake !== "aclsSetBy")
    refuse(`${ZOOKEEPER_PATH} cannot be exported, because its nodes also change without a transaction`);
  if ((options.since ?? options.until) !== undefined && id === undefined)
    refuse("--since and --until go with --deleted-by or --acls-set-by");
  const unusable = options.out === undefined ? undefined : whyUnusable(options.out);
  if (unusable !== undefined) refuse(unusable);
  const session = id === undefined ? undefined : past.sessionArgument(MISTAKES[mistake].flag, id);
  const at = await past.targetArgument("--at", options.at);
  const before = await past.targetArgument("--before", options.before);
  const since = await past.targetArgument("--since", options.since);
  const until = await past.targetArgument("--until", options.until);
  const files =
    options.kept === undefined ? past.openPast(source, options) : await past.openKept(source, options.kept, options);

  let found =
    session === undefined
      ? await findSubtree(files, root, findTree(files, at, before))
      : await findReplaced(files, mistake, { root, session, since, until });
  if (options.inexact) found ??= await findInexact(files, root);
  if (found === undefined) {
    await explainRefusal(files, session !== undefined);
    if ((session ?? at ?? before) === undefined && unprovenTree(files) !== undefined)
      await note("To export what the files hold, add --inexact. That export may lack writes, or mix several states.");
  } else if (typeof found === "string")
    await note(
      `Nothing is exported: ${found}.${files.logs.length > 0 && options.kept === undefined ? ` See: ${past.commandFor("history", source, root, options)}` : ""}`,
    );
  else {
    const count = await writeExport(options.out, found.head, [found.nodes]);
    await note(`Exported ${plural(count, "node")} ${found.what}.`);
    await adviseImport(id === undefined ? undefined : mistake, options.out);
    return true;
  }
  return false;
}

/** A state does not show what the mistake was, so no one command is right for it. */
async function adviseImport(mistake: Mistake | undefined, out: string | undefined): Promise<void> {
  if (mistake === undefined)
    return note(
      `  An import of this state also brings back what clients have deleted since, such as consumed jobs. To undo only one session's deletes or ACLs, see ${cite("undo")}.`,
    );
  const file = out === undefined ? "FILE" : shellQuote(out.startsWith("-") ? `./${out}` : out);
  if (mistake === "aclsSetBy") await note(`  To restore these ACLs: vivarium shell import -acls ${file}`);
  else {
    await note(`  To bring back deleted nodes: vivarium shell import -counters -renumber -acls ${file}`);
    await note("  If the application uses versions as epochs, add -versions.");
  }
  await note("  Unless the server is localhost:2181, put -server HOST:PORT before import.");
  await note(`  If the nodes need a login, see ${cite("undoLogin")}.`);
}

async function findInexact(files: PastFiles, root: string): Promise<Found | string> {
  const tree = unprovenTree(files)?.tree;
  if (tree === undefined) return "no snapshot can be read";
  if (tree.find(root) === NO_NODE) return `these files do not have ${root}`;
  for (const path of pathsWithoutAcl(tree))
    if (isAtOrBelow(path, root))
      await note(
        `The snapshot lacks the ACL of ${path}, so its exported ACL admits no client. Edit that before an import.`,
      );
  return {
    head: { path: root, inexact: true },
    nodes: subtreeOf(tree, root),
    what: `of ${root}. The export is INEXACT: it may lack writes, or mix several states`,
  };
}

function findTree(files: PastFiles, at: Target | undefined, before: Target | undefined): PastTree | undefined {
  if (at !== undefined) return "zxid" in at ? treeAt(files, at.zxid) : treeAtTime(files, at.time);
  if (before === undefined) return newestTree(files);
  return "zxid" in before ? treeBefore(files, before.zxid) : treeAtTime(files, before.time - 1);
}

async function findSubtree(
  files: PastFiles,
  root: string,
  state: PastTree | undefined,
): Promise<Found | string | undefined> {
  if (state === undefined) return undefined;
  const { tree, zxid, time } = state;
  if (tree.find(root) === NO_NODE) return `${root} did not exist after ${formatMoment(state)}`;
  if (time !== undefined && !isFollowed(files, zxid))
    await note(
      `The logs do not go on after ${hex(zxid)}, so the last transactions up to it may not have been committed.`,
    );
  return {
    head: { path: root, zxid: hex(zxid), time: time === undefined ? undefined : new Date(time).toJSON() },
    nodes: subtreeOf(tree, root),
    what: `of ${root}, exactly as after ${formatMoment(state)}`,
  };
}

function isFollowed(files: PastFiles, zxid: Zxid): boolean {
  for (const logged of loggedFrom(files, zxid + 1))
    if (logged.zxid > zxid) return follows(files, zxid, logged) !== "no";
  return false;
}

async function findReplaced(files: PastFiles, mistake: Mistake, scope: Scope): Promise<Found | string | undefined> {
  const { root, since, until } = scope;
  const { type, find, txn, changed, again, contents } = MISTAKES[mistake];
  const name = formatSession(scope.session);
  const first = firstChange(files, type, scope);
  if (first === undefined)
    return `the logs have no ${txn} of the session ${name} at or below ${root}${(since ?? until) === undefined ? "" : " in that range"}`;
  if (first.mayLackEarlier)
    return `the logs do not reach back far enough to show every ${txn} of that session. The files of another member, or a backup, may have the earlier nodes. For only the nodes from ${formatMoment(first)} on, pass --since ${hex(first.zxid)}`;
  const state = treeBefore(files, first.zxid);
  let heapBytes = 0;
  const reserve = (path: string): void => {
    heapBytes += NODE_BYTES + 2 * path.length;
    if (heapBytes > NODES_BYTES_MAX)
      refuse(`the heap is too small for all ${changed} nodes. Export the subtrees one by one, or ${MORE_MEMORY}`);
  };
  const { nodes, repeated } = (state && find(files, state, scope, reserve)) ?? {};
  if (nodes === undefined || repeated === undefined) return undefined;
  if (nodes.length > 0 && nodes.every(({ acl, setTo }) => setTo !== undefined && isSameAcl(acl, setTo)))
    return `the session ${name} left each ACL as it had been. An earlier session may have made the mistake`;
  const [[path, zxid] = []] = repeated;
  if (zxid !== undefined)
    await note(
      `The session ${changed} ${plural(repeated.size, "path")} ${again}, such as ${path}, from ${hex(zxid)} on. The export has the FIRST state of each. If the mistake began only then, do not import this export, but make one with --since ${hex(zxid)}.`,
    );
  const what = `that the session ${name} ${changed} from ${formatMoment(first)} on${contents}`;
  return { head: { path: root, [mistake]: name }, nodes, what };
}

async function explainRefusal(files: PastFiles, isOfSession: boolean): Promise<void> {
  const ranges = reachOf(files);
  await note("Nothing is exported, because these files do not prove that state.");
  for (const { first, last } of ranges) {
    const range = first.zxid === last.zxid ? formatMoment(first) : `${formatMoment(first)} to ${formatMoment(last)}`;
    await note(`They cover ${range}.`);
  }
  if (files.logs.length === 0 && ranges.length === 0)
    await note(
      "A snapshot alone is exact only if it has a digest, and no write changed the tree while it was made. Use a server's files, which have the logs too.",
    );
  else if (files.logs.length === 0) await note("A backup holds one state. To export that, leave out the zxid or time.");
  else {
    await note(
      isOfSession
        ? "For a session's changes, one range must begin before --since, and reach to --until or to the end of the logs."
        : "A zxid must be that of a transaction, and a time must lie between two. For the newest state, give neither.",
    );
    await note("The files of another member, or a backup, may cover more.");
  }
}
