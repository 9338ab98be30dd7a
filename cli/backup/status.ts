/** `vivarium backup status`, and the description of a backup that the other commands print too. */
import { cite } from "../../core/base/manual.ts";
import type { ServerConfig } from "../../core/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import type { Backup, BackupFile } from "../../net/backup/file.ts";
import { readBackupFile } from "../../net/backup/file.ts";
import type { Damage } from "../../net/data/read-files.ts";
import { refuse, statOf } from "../data/arguments.ts";
import { RECORD_BYTES_MAX } from "../data/inspect.ts";
import { hex, say } from "../data/records.ts";

const FUZZY =
  "Warning: this backup is fuzzy. It was written while clients wrote, and may lack some of their last writes or hold a part of a multi.";

/** With `config`, reads the file as that server would, but at any size of a node. */
export function inspect(file: string, config: ServerConfig = DEFAULT_SERVER_CONFIG): BackupFile | Damage {
  if (!statOf(file).isFile()) refuse(`${file} is not a file; to check a data directory, run "vivarium data verify"`);
  return readBackupFile(file, { ...config, juteMaxBuffer: RECORD_BYTES_MAX });
}

export async function printStatus(file: string, json: boolean): Promise<boolean> {
  const backup = inspect(file);
  const ok = !("damage" in backup);
  if (json) await say(JSON.stringify({ ok, file, ...(ok ? fieldsOf(backup) : backup) }));
  else if (ok) await describe(`${file} is intact`, backup);
  else await say(`${file} is not a usable backup: ${backup.damage}`);
  return ok;
}

export function fieldsOf(backup: BackupFile): Record<string, unknown> {
  const { zxid, image, bytes, isExact } = backup;
  return {
    zxid: hex(zxid),
    nodes: image.tree.nodeCount,
    sessions: image.sessions.size,
    bytes,
    newestData: timeOf(backup),
    exact: isExact ?? null,
  };
}

export async function describe(subject: string, backup: Backup): Promise<void> {
  const { zxid, image, isExact, closed, lacksCommit } = backup;
  const time = timeOf(backup);
  const newest = time === null ? "" : `, newest data from ${time}`;
  await say(`${subject}: ${image.tree.nodeCount} nodes at zxid ${hex(zxid)}${newest}`);
  if (isExact === false) await say(FUZZY);
  if (lacksCommit !== undefined)
    await say(`Warning: its server had committed later writes, up to ${hex(lacksCommit)}, which these logs lack.`);
  for (const path of closed)
    await say(`Warning: it lacks the ACL of ${path}, so after a seed or a restore that node admits no client.`);
  if (closed.length > 0)
    await say(
      `Only the super user can then set such an ACL (see ${cite("superUser")}). To get the real ACLs, seed from a directory that has the logs too.`,
    );
}

function timeOf({ newestData }: Backup): string | null {
  return newestData === undefined ? null : new Date(newestData).toJSON();
}
