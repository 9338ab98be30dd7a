/** `vivarium data history`: every change at or below a path, from a server's logs. */
import fs from "node:fs";
import { formatSession } from "../../core/base/ids.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import type { Change, Stretch } from "../../core/storage/past/changes.ts";
import { changesBelow, isDelete } from "../../core/storage/past/changes.ts";
import { compareWith } from "../../core/storage/past/files.ts";
import { plural } from "../../sim/base/text.ts";
import { aclJson, dataJson } from "../shell/format.ts";
import { AclChanges } from "./acl-changes.ts";
import type { LogDirOption } from "./arguments.ts";
import { refuse } from "./arguments.ts";
import { Deletions } from "./deletions.ts";
import { commandFor, formatMoment, isBackup, note, openPast, pathArgument, targetArgument } from "./past.ts";
import type { DataRecord } from "./records.ts";
import { hex, recordLine, say } from "./records.ts";

export interface HistoryOptions extends LogDirOption {
  readonly since?: string;
  readonly until?: string;
  readonly data?: true;
  readonly json?: true;
}

/** False if a file is damaged. */
export async function history(source: string, given: string, options: HistoryOptions): Promise<boolean> {
  const root = pathArgument(given);
  if (isBackup(source)) refuse(`${source} is a snapshot, which has no history. Name a zoo.cfg or a data directory`);
  const since = await targetArgument("--since", options.since);
  const until = await targetArgument("--until", options.until);
  let isIntact = true;
  const files = openPast(source, options, () => (isIntact = false));
  const stretches: Stretch[] = [];
  const deletions = new Deletions();
  const aclChanges = new AclChanges();
  let count = 0;
  for (const change of changesBelow(files, root)) {
    if (change.kind === "stretch") stretches.push(change);
    else if (compareWith(change, since) >= 0 && compareWith(change, until) <= 0) {
      count++;
      deletions.add(change);
      aclChanges.add(change);
      const record = recordOf(change, options.data === true);
      await say(options.json ? JSON.stringify(record) : recordLine(record));
    }
  }
  await note(`${plural(count, "change")} at or below ${root}.`);
  await describeStretches(stretches);
  const command = commandFor("export", source, root, options);
  await offerExports(deletions, { did: "deleted", noun: "node", command: `${command} --deleted-by`, stem: "deleted" });
  await offerExports(aclChanges, { did: "set", noun: "ACL", command: `${command} --acls-set-by`, stem: "acls" });
  return isIntact;
}

async function offerExports(
  changes: Deletions | AclChanges,
  { did, noun, command, stem }: Record<"did" | "noun" | "command" | "stem", string>,
): Promise<void> {
  // An export replaces no file, and that of an earlier mistake may still be here.
  let file = `${stem}.jsonl`;
  for (let n = 2; fs.existsSync(file); n++) file = `${stem}-${n}.jsonl`;
  const shown = changes.notable();
  for (const { session: id, first, last, count, top } of shown) {
    const session = formatSession(id);
    await note(
      `The session ${session} ${did} ${plural(count, noun)}, among them ${noun === "ACL" ? "that of " : ""}${top}, from ${formatMoment(first)} on.`,
    );
    await note(
      `  If that was the mistake: ${command} ${session} --since ${hex(first.zxid)} --until ${hex(last.zxid)} --out ${file}`,
    );
  }
  const others = changes.sessions - shown.length;
  if (others > 0)
    await note(
      `${plural(others, "other session")} ${did} ${noun}s too. Name a deeper path or a shorter time to see them.`,
    );
}

/** Data and ACLs may hold secrets, so they are shown only on request. */
function recordOf({ zxid, time, session, txn, endsSession }: Change, withData: boolean): DataRecord {
  const isCreate = "parentCVersion" in txn;
  const isEphemeral = "ephemeral" in txn && txn.ephemeral;
  const kind = txn.type === OpCode.createContainer ? "container" : "ttl" in txn ? "ttl" : undefined;
  return {
    type: isCreate ? "create" : isDelete(txn) ? "delete" : "acl" in txn ? "setAcl" : "setData",
    path: txn.path,
    zxid: hex(zxid),
    time: new Date(time).toJSON(),
    session: formatSession(session),
    mode: isEphemeral ? "ephemeral" : kind,
    cause: endsSession ? "sessionEnded" : txn.type === OpCode.deleteContainer ? "nodeExpired" : undefined,
    version: "version" in txn ? txn.version : undefined,
    dataLength: "data" in txn ? (txn.data?.length ?? 0) : undefined,
    ...(withData && "data" in txn && dataJson(txn.data)),
    ...(withData && "acl" in txn && { acl: aclJson(txn.acl) }),
  };
}

async function describeStretches(stretches: readonly Stretch[]): Promise<void> {
  if (stretches.length === 0) await note("The logs hold no transaction. Another member may have some.");
  for (const [i, { first, last, unlistedUntil }] of stretches.entries()) {
    const range = `from ${formatMoment(first)} to ${formatMoment(last)}`;
    await note(i === 0 ? `The logs reach ${range}.` : `Then they LACK transactions, and go on ${range}.`);
    if (unlistedUntil !== undefined)
      await note(
        `Up to ${hex(unlistedUntil)}, they may not name each ephemeral node that the end of a session deleted.`,
      );
  }
  if (stretches.length > 1) await note("Another member may have the missing transactions.");
}
