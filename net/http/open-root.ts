/** Warns while the ACL of `/` lets any client grant itself the AdminServer's snapshot and restore commands. */
import { checkAcl, NO_IDS } from "../../core/auth/acl.ts";
import { AuthProviders } from "../../core/auth/providers.ts";
import { Perms } from "../../core/protocol/data.ts";
import type { DataTree } from "../../core/tree/data-tree.ts";
import type { ServeConfig } from "../config/file.ts";
import type { Instance } from "../server/instance.ts";

const CHECK_MS = 1000;

export function openRootWarning({ admin, server, where }: ServeConfig, tree: DataTree): string | undefined {
  const commands = (["snapshot", "restore"] as const).filter((name) => admin?.[name]);
  // With skipACL there are no ACLs to get around, and the configuration has its own warning.
  if (commands.length === 0 || server.skipAcl) return undefined;
  if (!checkAcl(new AuthProviders(server.auth), tree.acl(tree.find("/")), Perms.ADMIN, NO_IDS, false)) return undefined;
  return (
    `${where(`admin.${commands[0]}.enabled`)}: any client can set the ACL of / and then use ${commands.join(" and ")} ` +
    `on all nodes, whatever their ACLs; set ${commands.map((name) => `admin.${name}.enabled=false`).join(" and ")}, ` +
    "or move the ADMIN permission on / from world:anyone to the user who takes backups"
  );
}

/** Logs the warning when the server first serves, and again whenever the ACL of `/` becomes open again. */
export function watchOpenRoot(instance: Instance): void {
  let warned = false;
  const check = (): void => {
    const { state } = instance.monitor.status();
    if (state === undefined) return;
    const warning = openRootWarning(instance.config, state.tree);
    if (warning !== undefined && !warned) instance.facts.log("warn", warning);
    warned = warning !== undefined;
  };
  check();
  const timer = setInterval(check, CHECK_MS).unref();
  void instance.host.halted.then(() => clearInterval(timer));
}
