/**
 * Who may read a server's files. Logs and snapshots hold every node, whatever its ACL, so only the server's user and
 * group get access. The umask may take more away. Apache leaves that to the umask alone.
 */
import fs from "node:fs";
import path from "node:path";

export const DATA_FILE_MODE = 0o640;
export const SECRET_FILE_MODE = 0o600;

/** What holds node data in dataDir and dataLogDir. The names with `restore.` alone or `abandoned-` are files. */
export const HISTORY_NAME: RegExp =
  /^(version-2|set-aside\.-?\d+|(before-|abandoned-)?restore\.[0-9a-f]+|old\.\d{8}[-\d]*|(restore|seeding)\.tmp)$/;

/** The mode for a new directory. Others may share dataDir and the directories above it, so those get the default. */
export function modeOfDirectory(directory: string): number {
  return HISTORY_NAME.test(path.basename(directory)) ? 0o770 : 0o777;
}

/** A server could not use what root has made for it. Follows no symbolic link among `files`. */
export function giveToOwnerOf(directory: string, files: readonly string[]): void {
  if (process.getuid?.() !== 0) return;
  const { uid, gid } = fs.statSync(directory);
  for (const file of files) {
    const made = fs.lstatSync(file);
    if (made.uid === 0 && (uid !== 0 || made.gid !== gid)) fs.lchownSync(file, uid, gid);
  }
}
