/**
 * Who may take a snapshot, restore one, or shed connections. As in Apache, the caller needs all permissions on `/` (Java:
 * Commands.handleAuthorization). Any client can claim a new `/`, so for the data the ACLs of the other nodes count too.
 * Every function throws {@link CommandError}.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { checkAcl, NO_IDS } from "../../core/auth/acl.ts";
import { isLoopback } from "../../core/auth/ip-addresses.ts";
import { Perms, READ_ACL_UNSAFE } from "../../core/protocol/data.ts";
import type { Acl, Id } from "../../core/protocol/data.ts";
import { NO_NODE } from "../../core/tree/data-tree.ts";
import type { DataTree } from "../../core/tree/data-tree.ts";
import { CONFIG_PATH } from "../../core/tree/paths.ts";
import { addressOf } from "../host/tcp.ts";
import { CommandError, NOT_SERVING } from "./command.ts";
import type { ServingCall } from "./command.ts";
import { isFromLocalhost } from "./paths.ts";

const ALL = [Perms.READ, Perms.WRITE, Perms.CREATE, Perms.DELETE, Perms.ADMIN];
const ACL_ENTRIES_PER_TURN = 2000;

/** The check of `/` alone. */
export function authorize(call: ServingCall, tree: DataTree = call.state.tree): void {
  if (call.request.headers.authorization === undefined)
    throw new CommandError(401, "Auth info is missing for the command");
  const ids = call.caller.authenticated;
  if (ids.length === 0) throw new CommandError(401, "Not authenticated");
  if (!hasAll(call, rootAcl(tree), ids)) throw refusal("the ACL of / does not give the caller all permissions");
  // With an open root any made-up password passes. That must not be a way around a protected client port.
  const verified = call.caller.isSuper || ids.some(({ scheme }) => scheme === "x509");
  if (hasAll(call, rootAcl(tree), NO_IDS) && !verified && !clientPortIsOpenTo(call))
    throw refusal("/ is open to world:anyone but the client port is restricted");
}

/** Checks that the caller may download `tree`. Called for the server's tree, and then again for its copy. */
export async function authorizeDownload(call: ServingCall, tree: DataTree): Promise<void> {
  authorize(call, tree);
  if (!nodeAclsApply(call)) return;
  const { ids } = call.caller;
  const isOthersHash = ({ scheme, id }: Acl): boolean =>
    scheme === "digest" && !ids.some((own) => own.scheme === scheme && own.id === id);
  const check = forEachAcl(tree, (acl) => {
    if (!has(call, acl, Perms.READ, ids)) throw refusal("the ACL of a node denies the caller READ");
    // getACL hides password hashes from those without ADMIN.
    if (!has(call, acl, Perms.ADMIN, ids) && acl.some(isOthersHash))
      throw refusal("the ACL of a node holds a password hash and denies the caller ADMIN");
  });
  while (!check.next().done) await nextTurn();
}

/** Whether the caller may replace the server's tree, and replace it with `upload` if that is given. */
export async function authorizeRestore(call: ServingCall, upload?: DataTree): Promise<void> {
  // `call.state` is out of date if there was an election during the upload.
  const { state } = call.instance.monitor.status();
  if (state === undefined) throw new CommandError(503, NOT_SERVING);
  const check = checkRestore(call, state.tree, upload);
  while (!check.next().done) await nextTurn();
}

/** As `authorizeRestore`, but synchronous. Called once writes have stopped, since an ACL may have changed meanwhile. */
export function authorizeReplacing(call: ServingCall, tree: DataTree, upload: DataTree): void {
  Array.from(checkRestore(call, tree, upload));
}

/** Yields after each batch of ACLs, so that the caller can let the event loop run. */
function* checkRestore(call: ServingCall, tree: DataTree, upload: DataTree | undefined): Generator<void> {
  authorize(call, tree);
  if (!nodeAclsApply(call)) return;
  const { ids } = call.caller;
  const denied = refusal("the ACL of a node does not give the caller all permissions");
  yield* forEachAcl(tree, (acl) => {
    if (!isReadOnly(acl) && !hasAll(call, acl, ids)) throw denied;
  });
  // Only /zookeeper/config may be read-only, as it is in every new tree. A restore keeps its data.
  const config = tree.find(CONFIG_PATH);
  const readOnlyNodes = tree.aclUses(READ_ACL_UNSAFE);
  if (readOnlyNodes > (config !== NO_NODE && hasBuiltInConfig(tree) ? 1 : 0)) throw denied;
  // Its ACL decides who may reconfigure the ensemble.
  if (readOnlyNodes > 0 && upload !== undefined && !hasBuiltInConfig(upload))
    throw refusal(`the upload would change the read-only node ${CONFIG_PATH}`);
}

/** Also visits the ACLs that come into use while it runs. */
function* forEachAcl(tree: DataTree, visit: (acl: readonly Acl[]) => void): Generator<void> {
  let entries = 0;
  for (const acl of tree.acls()) {
    visit(acl);
    entries += acl.length;
    if (entries < ACL_ENTRIES_PER_TURN) continue;
    entries = 0;
    yield;
  }
}

/** A server creates the node if it is missing. */
function hasBuiltInConfig(tree: DataTree): boolean {
  const node = tree.find(CONFIG_PATH);
  return node === NO_NODE || (isReadOnly(tree.acl(node)) && tree.childCount(node) === 0 && tree.owner(node) === 0n);
}

function isReadOnly(acl: readonly Acl[]): boolean {
  return isDeepStrictEqual(acl, READ_ACL_UNSAFE);
}

function nodeAclsApply({ config, caller }: ServingCall): boolean {
  return !config.skipAcl && !caller.isSuper;
}

function rootAcl(tree: DataTree): readonly Acl[] {
  return tree.acl(tree.find("/"));
}

function has({ state, config }: ServingCall, acl: readonly Acl[], perm: number, ids: readonly Id[]): boolean {
  return checkAcl(state.auth, acl, perm, ids, config.skipAcl);
}

function hasAll(call: ServingCall, acl: readonly Acl[], ids: readonly Id[]): boolean {
  return ALL.every((perm) => has(call, acl, perm, ids));
}

/** Names no path, because the caller may not be allowed to list it. */
function refusal(cause: string): CommandError {
  return new CommandError(403, `Not authorized: ${cause}; use the super user`);
}

function clientPortIsOpenTo({ instance, request: { socket } }: ServingCall): boolean {
  const { clientPort, clientPortAddress = "::", preferIPv4Stack, server } = instance.config;
  // A reconfiguration may have closed it.
  const isOpen = clientPort !== undefined && instance.host.portOf("client") !== undefined;
  if (!isOpen || server.auth.enforcedSchemes.length > 0) return false;
  const remote = addressOf(socket);
  const local = socket.localAddress?.replace("::ffff:", "");
  const wildcards = preferIPv4Stack && local?.includes(":") ? ["::"] : ["::", "0.0.0.0"];
  if (wildcards.includes(clientPortAddress) || isFromLocalhost(socket)) return true;
  // Any other loopback address may be that of a sidecar which forwards only the admin port.
  return local === clientPortAddress && remote !== undefined && !isLoopback(remote);
}
