/** Writes the data and ACLs of nodes that exist. Each write is on condition of the version from the preview. */
import { isZooKeeperError } from "../../core/client/errors.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { isProvisional } from "./acls.ts";
import { isSameData, unless } from "./live.ts";
import type { Import } from "./outcome.ts";
import { attemptEach } from "./outcome.ts";

/** Returns the nodes whose present ACL forbids that, and is about to be replaced. */
export async function replaceData(run: Import): Promise<ExportedNode[]> {
  const withAcl = new Set(run.plan.of("acl replace"));
  const denied: ExportedNode[] = [];
  await replace(run, run.plan.of("data replace", "displaced replace"), (node) =>
    setData(run, node).catch((error: unknown) => {
      if (!isZooKeeperError(error, "NOAUTH") || !withAcl.has(node)) throw error;
      denied.push(node);
    }),
  );
  return denied;
}

/** Also ends the provisional ACLs, and then writes the data that was `denied`. */
export async function replaceAcls(run: Import, denied: readonly ExportedNode[]): Promise<void> {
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
  await replace(run, denied, (node) => setData(run, node));
}

async function setData({ zk, signal, plan }: Import, node: ExportedNode): Promise<void> {
  const { version, hasOtherData } = plan.live.get(node)!;
  if (hasOtherData ?? !isSameData((await zk.getData(node.path, { signal })).data, node.data))
    await zk.setData(node.path, node.data, { version, signal });
}

type Write = (node: ExportedNode) => Promise<unknown>;

async function replace(run: Import, nodes: readonly ExportedNode[], write: Write): Promise<void> {
  const { overwritten, overtaken } = run.outcome;
  await attemptEach(run, "node", nodes, async (node) => {
    if (overtaken.has(node.path)) return;
    try {
      await write(node);
      overwritten.add(node.path);
    } catch (error) {
      if (isZooKeeperError(error, "BADVERSION", "NONODE")) return void overtaken.add(node.path);
      overwritten.delete(node.path);
      throw error;
    }
  });
}
