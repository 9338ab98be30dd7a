/**
 * Writes the data and ACLs of nodes that exist. Each write is on condition of the version from the preview. The exception
 * is an ACL whose version is -1: a setACL can neither name that version nor be part of a transaction.
 */
import { ifVersion } from "../../core/client/counters.ts";
import { isZooKeeperError } from "../../core/client/errors.ts";
import { Perms } from "../../core/protocol/data.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { isProvisional, UNFINISHED } from "./acls.ts";
import { identityOf, isBlank, isSameData, unless } from "./live.ts";
import type { Import } from "./outcome.ts";
import { attemptEach } from "./outcome.ts";

type Write = (node: ExportedNode) => Promise<unknown>;

/** The result repeats the writes that an ACL has forbidden, once that ACL is replaced. */
export async function replaceData(run: Import): Promise<() => Promise<void>> {
  const { plan } = run;
  const getsAcl = (node: ExportedNode): boolean => plan.choices.acls && plan.live.get(node)!.hasOtherAcl === true;
  const denied = new Map<ExportedNode, Write>();
  const attempt = (node: ExportedNode, write: Write): Promise<unknown> =>
    write(node).catch((error: unknown) => {
      if (!isZooKeeperError(error, "NOAUTH") || !getsAcl(node)) throw error;
      denied.set(node, write);
    });
  const [filling, overwriting]: [Write, Write] = [(node) => fill(run, node), (node) => setData(run, node)];
  await replace(run, plan.of("data replace placeholder"), async (node) => {
    if (getsAcl(node) && plan.live.get(node)!.hasMoreReaders) await restrict(run, node);
    return attempt(node, filling);
  });
  await replace(run, plan.of("data replace", "displaced replace"), (node) => attempt(node, overwriting));
  return () => replace(run, [...denied.keys()], (node) => denied.get(node)!(node));
}

/** Also ends the provisional ACLs. */
export async function replaceAcls(run: Import): Promise<void> {
  const { zk, signal, plan } = run;
  await attemptEach(run, "node", [...plan.of("unfinished finish"), ...plan.guarded], async ({ path, acl }) => {
    // The node was not created, which has been reported, or it has its final ACL.
    const live = await zk.getACL(path, { signal }).catch(unless("NONODE", "NOAUTH"));
    if (live?.stat.aversion === 0 && isProvisional(live.acl, acl))
      await zk.setACL(path, acl, { version: 0, signal }).catch(unless("NONODE"));
  });
  await replace(run, plan.of("acl replace"), (node) =>
    zk.setACL(node.path, node.acl, { version: plan.live.get(node)!.aversion, signal }),
  );
}

async function setData({ zk, signal, plan }: Import, node: ExportedNode): Promise<void> {
  const { version, hasOtherData } = plan.live.get(node)!;
  const { path, data } = node;
  if (!(hasOtherData ?? !isSameData((await zk.getData(path, { signal })).data, data))) return;
  if (version === -1) await zk.multi(ifVersion({ type: "setData", path, data }, version), { signal });
  else await zk.setData(path, data, { version, signal });
}

/** The exported ACL comes before the data, and still admits this client. */
async function restrict(run: Import, node: ExportedNode): Promise<void> {
  const [{ zk, signal, plan }, live] = [run, run.plan.live.get(node)!];
  const provisional = [...node.acl, { ...(await identityOf(run)), perms: Perms.ALL }, UNFINISHED];
  const { acl, stat } = await zk.getACL(node.path, { signal });
  const options = { version: live.aversion, signal };
  const { aversion } = isProvisional(acl, node.acl) ? stat : await zk.setACL(node.path, provisional, options);
  plan.live.set(node, { ...live, aversion });
}

/** Reads the node again, because one that was created with data since the preview has version 0 too. */
async function fill({ zk, signal, plan }: Import, node: ExportedNode): Promise<"kept" | undefined> {
  const { data, stat } = await zk.getData(node.path, { signal });
  const write = (): Promise<unknown> => zk.setData(node.path, node.data, { version: 0, signal });
  if (isSameData(data, node.data) || (isBlank(stat) && (await write().catch(unless("BADVERSION"))))) return undefined;
  plan.add("data keep", node);
  return "kept";
}

async function replace(run: Import, nodes: readonly ExportedNode[], write: Write): Promise<void> {
  const { overwritten, overtaken } = run.outcome;
  await attemptEach(run, "node", nodes, async (node) => {
    if (overtaken.has(node.path)) return;
    try {
      if ((await write(node)) !== "kept") overwritten.add(node.path);
    } catch (error) {
      if (isZooKeeperError(error, "BADVERSION", "NONODE")) return void overtaken.add(node.path);
      overwritten.delete(node.path);
      throw error;
    }
  });
}
