/**
 * A sequential node is displaced if a newer node has its name. It can come back as a copy with a new number.
 *
 * A repeated import must know the copies of an earlier one, and equal data does not tell them from new nodes. So a copy
 * is created with a provisional ACL. It either still has that, or has an ACL version above 0.
 */
import { createHash } from "node:crypto";
import { isConnectionLost, isZooKeeperError } from "../../core/client/errors.ts";
import type { CreateOptions } from "../../core/client/operations.ts";
import { Perms } from "../../core/protocol/data.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { parentPath } from "../../core/tree/paths.ts";
import { isOpenToAll, isSameAcl, UNFINISHED } from "./acls.ts";
import type { Existing } from "./live.ts";
import { identityOf, inspect, inWindow, NODES_IN_FLIGHT, readCounter, unless } from "./live.ts";
import type { Import } from "./outcome.ts";
import { attemptEach } from "./outcome.ts";
import { childPath, prefixOf, sequenceOf } from "./paths.ts";
import type { Reason } from "./table.ts";
import { DOUBTFUL, UNREADABLE } from "./table.ts";

export function mayBeCopy({ stat, acl }: Existing): boolean {
  return stat?.aversion !== 0 || isSameAcl(acl?.slice(-1) ?? [], [UNFINISHED]);
}

/**
 * Adds the copies of `siblings` to the plan and the journal. Of nodes with equal data, the earlier ones get a
 * copy first. Returns false if this client may not read every node that could be a copy.
 */
export async function findCopies(run: Import, siblings: readonly ExportedNode[]): Promise<boolean> {
  const parent = parentPath(siblings[0]!.path);
  const [{ copies }, counter] = [run.plan, run.plan.recorded.get(parent)!];
  const names = await run.zk.getChildren(parent, { signal: run.signal, retry: true }).catch(unless("NOAUTH"));
  if (names === undefined) return false;
  const known = new Set(copies.values());
  const prefixes = new Set(siblings.map(({ path }) => prefixOf(path)));
  const newer = names
    .map((name) => childPath(parent, name))
    .filter((path) => sequenceOf(path) >= counter && prefixes.has(prefixOf(path)) && !known.has(path))
    .sort();
  if (newer.length === 0) return true;
  const waiting = Map.groupBy(siblings.toReversed(), ({ path, data }) => keyOf(path, data));
  let isComplete = true;
  for (let at = 0; at < newer.length; at += NODES_IN_FLIGHT) {
    const some = newer.slice(at, at + NODES_IN_FLIGHT);
    for (const [i, live] of (await Promise.all(some.map((path) => inspect(run, path)))).entries()) {
      if (live === undefined || !mayBeCopy(live)) continue;
      if (live.data === undefined) isComplete = false;
      const node = live.data === undefined ? undefined : waiting.get(keyOf(some[i]!, live.data))?.pop();
      if (node !== undefined) recordCopy(run, node, some[i]!);
    }
  }
  return isComplete;
}

function keyOf(path: string, data: Uint8Array | null): string {
  return `${data === null ? "" : createHash("sha256").update(data).digest("base64")} ${prefixOf(path)}`;
}

function recordCopy({ plan, journal }: Import, node: ExportedNode, copy: string): void {
  plan.copies.set(node.path, copy);
  journal.markBack([node], copy);
}

const lost = (message: string): Reason => ({ code: "DISPLACED", message });

/** A sequential create must not be repeated blindly, so after a lost connection this looks for the copies first. */
export async function renumber(run: Import, parent: string, siblings: readonly ExportedNode[]): Promise<void> {
  const { zk, signal, journal, plan, outcome } = run;
  const identity = siblings.some(({ acl }) => !isOpenToAll(acl, Perms.ALL)) ? await identityOf(run) : undefined;
  const doubtful = new Set<string>();
  const left = (): ExportedNode[] => siblings.filter(({ path }) => !plan.copies.has(path) && !doubtful.has(path));
  let reason = lost("they get new numbers only once the counter of their parent is restored");
  let isRepeated = false;
  await attemptEach(run, "parent", [{ path: parent }], async () => {
    if ((await readCounter(run, parent)) < plan.recorded.get(parent)!) return;
    if (isRepeated && left().length > 0) {
      if (!(await findCopies(run, left()))) return void (reason = UNREADABLE);
      await journal.readParent(parent);
      for (const { path } of journal.judge(parent, left(), () => true).doubtful) doubtful.add(path);
    }
    await journal.begin(parent);
    isRepeated = true;
    reason = lost("the connection was lost. Repeat the import");
    const nodes = journal.sending(left(), (node) => [node], true);
    await inWindow(nodes, async (node) => {
      const { path, data, ttl } = node;
      const own = isOpenToAll(node.acl, Perms.ALL) ? [] : [{ ...identity!, perms: Perms.ALL }];
      const acl = [...node.acl, ...own, UNFINISHED];
      const kind: CreateOptions =
        ttl === undefined ? { mode: "persistent_sequential" } : { mode: "persistent_sequential_with_ttl", ttl };
      try {
        recordCopy(run, node, await zk.create(prefixOf(path), data, { ...kind, acl, signal }));
      } catch (error) {
        if (!isZooKeeperError(error) || isConnectionLost(error) || zk.over) throw error;
        if (!error.outcomeUnknown) journal.markUnsent([node]);
        reason = lost(`no copy could be created: ${error.message}`);
      }
    });
  });
  for (const { path } of left()) outcome.fail("node", path, reason);
  for (const path of doubtful) outcome.fail("node", path, DOUBTFUL);
}
