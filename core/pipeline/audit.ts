/** Formats audit events as Apache does: `key=value` pairs separated by tabs. Java: AuditHelper, AuditEvent. */
import { maskDigestIds } from "../auth/acl.ts";
import { formatSession } from "../base/ids.ts";
import { printable } from "../base/printable.ts";
import type { ServerConfig } from "../config.ts";
import { Reader } from "../jute/reader.ts";
import { Code } from "../protocol/codes.ts";
import { Perms } from "../protocol/data.ts";
import type { RawAcl } from "../protocol/data.ts";
import { readMultiRequest } from "../protocol/multi.ts";
import { beginsWithPath, OpCode, requestType } from "../protocol/op-codes.ts";
import { readCreateRequest, readSetAclRequest } from "../protocol/requests.ts";
import type { ApplyResult } from "../tree/data-tree.ts";
import type { Request } from "./request.ts";
import type { ServerState } from "./state.ts";

type Fields = Readonly<Record<string, string | null | undefined>>;

/** The names of the create modes, indexed by a create's flags. */
const MODES = [
  "persistent",
  "ephemeral",
  "persistent_sequential",
  "ephemeral_sequential",
  "container",
  "persistent_with_ttl",
  "persistent_sequential_with_ttl",
];
const LETTERS = Object.entries({ c: Perms.CREATE, d: Perms.DELETE, r: Perms.READ, w: Perms.WRITE, a: Perms.ADMIN });

export function auditLine(fields: Fields): string {
  return Object.entries(fields)
    .flatMap(([key, value]) => (value ? [`${key}=${printable(value)}`] : []))
    .join("\t");
}

/** Passes on the lines about txns. Those about txns that may be uncommitted can be withheld. */
export class TxnAudit {
  readonly #config: ServerConfig;
  #withheld: string[] | undefined;

  constructor(config: ServerConfig) {
    this.#config = config;
  }

  write(fields: Fields): void {
    if (this.#withheld === undefined) this.#config.audit!.write(auditLine(fields));
    else this.#withheld.push(auditLine(fields));
  }

  withhold(): void {
    this.#withheld ??= [];
  }
  /** The withheld txns are committed. */
  release(): void {
    for (const line of this.#withheld ?? []) this.#config.audit!.write(line);
    this.discard();
  }
  discard(): void {
    this.#withheld = undefined;
  }
}

/** A write by a client of this server, after it was applied. `request.body` must have been kept. */
export function auditWrite(audit: TxnAudit, { auth }: ServerState, request: Request, applied: ApplyResult): void {
  const { type, ids } = request;
  const txn = request.txn!;
  const operation = operationOf(type);
  if (operation === undefined) return;
  const failed = txn.type === OpCode.error || applied.err !== Code.OK;
  const client = {
    session: formatSession(request.session),
    user: auth
      .whoAmI(ids)
      .map(({ id }) => id)
      .filter(Boolean)
      .join(","),
    ip: ids.find(({ scheme }) => scheme === "ip")?.id,
  };
  const log = (fields: Fields): void => audit.write({ ...client, ...fields, result: failed ? "failure" : "success" });
  const body = (): Reader => new Reader(request.body!);
  if (type === OpCode.multi && !failed) {
    for (const [i, op] of (readMultiRequest(body()) ?? []).entries()) {
      if (op.type === OpCode.check) continue;
      const mode = "flags" in op.request ? MODES[op.request.flags] : undefined;
      log({ operation: operationOf(op.type), znode: applied.results[i]?.path ?? op.request.path, znode_type: mode });
    }
    return;
  }
  log({
    operation,
    znode: "path" in txn ? txn.path : beginsWithPath(type) ? body().string() : undefined,
    znode_type: operation === "create" ? MODES[readCreateRequest(body()).flags] : undefined,
    acl: type === OpCode.setACL ? formatAcl(readSetAclRequest(body()).acl ?? []) : undefined,
  });
}

function operationOf(type: number): string | undefined {
  const row = requestType(type);
  return row?.kind === "write" ? (row.audit ?? undefined) : undefined;
}

/** Called before a closeSession is applied. Every server logs these. */
export function auditSessionEnd(audit: TxnAudit, { config, tree }: ServerState, { session }: Request): void {
  const { user } = config.audit!;
  const operation = "ephemeralZNodeDeletionOnSessionCloseOrExpire";
  for (const znode of tree.ephemeralsOf(session))
    audit.write({ session: formatSession(session), user, operation, znode, result: "success" });
}

/** Unlike Apache, hides password hashes. */
function formatAcl(acl: readonly RawAcl[]): string {
  // The id of an `auth` entry is ignored, and users often type their password there.
  const entries = maskDigestIds(
    acl.map(({ scheme, id, perms }) => ({ scheme: scheme ?? "", id: scheme === "auth" ? "" : (id ?? ""), perms })),
  );
  return entries
    .map(
      ({ scheme, id, perms }) =>
        `${scheme}:${id}:${LETTERS.map(([letter, bit]) => (perms & bit ? letter : "")).join("")}`,
    )
    .join("");
}
