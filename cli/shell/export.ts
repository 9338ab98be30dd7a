/** The shell's `export`: a subtree of a running server, in the format of `vivarium data export`. */
import { isZooKeeperError } from "../../core/client/errors.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { ZOOKEEPER_PATH } from "../../core/tree/paths.ts";
import { plural } from "../../sim/base/text.ts";
import { isMasked } from "../undo/acls.ts";
import { counterOf } from "../../core/client/counters.ts";
import { NODES_IN_FLIGHT } from "../undo/live.ts";
import { childPath, fullPath } from "../undo/paths.ts";
import { whyUnusable, writeExport } from "../undo/write.ts";
import type { Command, CommandContext, Result } from "./types.ts";
import { CommandError } from "./types.ts";

export const EXPORT: Command = {
  name: "export",
  usage: "path file",
  options: {},
  words: [2, 2],
  run: (context, { words }) => exportLive(context, words[0]!, words[1]!),
};

async function exportLive({ zk, signal, warn }: CommandContext, root: string, file: string): Promise<Result> {
  const unusable = whyUnusable(file);
  if (unusable !== undefined) throw new CommandError(unusable);
  const options = { signal, retry: true };
  await zk.sync(root, options);
  await zk.getACL(root, options);
  const began = zk.lastZxidSeen;
  let changed = 0;

  const read = async (path: string): Promise<{ node: ExportedNode; children: string[] } | undefined> => {
    try {
      const [{ data, stat }, { acl }] = await Promise.all([zk.getData(path, options), zk.getACL(path, options)]);
      if (acl.some(isMasked))
        throw new CommandError(`The ACL of ${path} has a password hash that only a client with ADMIN may read`);
      const listed = stat.numChildren === 0 ? { children: [], stat } : await zk.getChildren2(path, options);
      if (Math.max(stat.mzxid, listed.stat.pzxid) > began) changed++;
      const mode = stat.ephemeralOwner === 0n ? "persistent" : "ephemeral";
      const { version, czxid } = stat;
      return {
        node: { path, data, acl, mode, version, counter: counterOf(listed.stat), czxid },
        children: listed.children,
      };
    } catch (error) {
      if (path === root || !isZooKeeperError(error, "NONODE")) throw error;
      changed++;
      return undefined;
    }
  };
  async function* levels(): AsyncGenerator<ExportedNode[]> {
    const paths = [root];
    for (let at = 0; at < paths.length;) {
      const some = paths.slice(at, at + NODES_IN_FLIGHT);
      at += some.length;
      const found = (await Promise.all(some.map(read))).filter((one) => one !== undefined);
      for (const { node, children } of found) {
        for (const name of children.sort()) {
          const path = childPath(node.path, name);
          if (fullPath(zk.chroot, path) !== ZOOKEEPER_PATH) paths.push(path);
        }
      }
      yield found.map(({ node }) => node);
    }
  }

  const nodes = await writeExport(file, { path: root }, levels());
  if (changed > 0)
    warn(
      `${plural(changed, "node")} changed during the export, so it is not of one moment. "vivarium data export" on a server's files is.`,
    );
  const note = `Exported ${plural(nodes, "node")} to ${file}. A client cannot tell container and TTL nodes from persistent ones, so they are exported as persistent.`;
  return { note, json: { nodes, changed } };
}
