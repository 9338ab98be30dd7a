/** What a server says when its storage takes no writes, or is not its own. check.ts decides; these rows only describe. */
import type { FileName } from "../../actor.ts";
import { cite, linkTo } from "../../base/manual.ts";
import { printable } from "../../base/printable.ts";
import type { ServerDescription } from "../../config.ts";
import { displayName } from "../../storage/disk/files.ts";
import type { Change } from "../../storage/lost-files/assessment.ts";
import type { Waiting } from "../data-loss/wait-messages.ts";
import type { WaitRow } from "../data-loss/waits.ts";
import { WAITS } from "../data-loss/waits.ts";
import type { Obstacle } from "./phase.ts";
import type { Writability } from "./writability.ts";

const STATUS = "vivarium status zoo.cfg";
const STEPS = `Follow [the steps](${linkTo("unrepairedFiles")}) before you stop the server.`;

type FileWaitName = "rewritingFiles" | "foreignFiles" | "filesUnwritable" | "diskFull" | "restoreIgnored";

export const FILE_WAITS: Readonly<Record<FileWaitName, WaitRow>> = {
  rewritingFiles: {
    kind: "progress",
    says: "is writing its files again",
    cause: "Another process has removed a file that a restart needs.",
    wayOut: "Wait. Do not kill the server.",
  },
  foreignFiles: {
    kind: "failure",
    says: "writes nothing, because its files are no longer its own",
    cause: "A file of the history was replaced, an unknown one has appeared, or a disk was mounted under the server.",
    wayOut: `If the reason advises a restart, mount all disks and restart the server. Otherwise follow [the steps](${linkTo("unrepairedFiles")}) before you stop it.`,
  },
  filesUnwritable: {
    kind: "failure",
    says: "cannot read or repair its files",
    cause: "The server cannot list its directories, or the disk refuses a file that replaces a removed one.",
    wayOut: STEPS,
  },
  diskFull: {
    kind: "failure",
    says: "refuses writes, because its disk is full",
    cause: "A standalone server has no room for its transaction log. It still answers reads.",
    wayOut: `[Make room](${linkTo("fullDisk")}). The server needs no restart.`,
  },
  restoreIgnored: {
    kind: "failure",
    says: "does not serve the restored files",
    cause: "The server's whole history was removed while it ran, and other snapshots or logs have appeared since.",
    wayOut: `Leave the server running, and [move the restored files away](${linkTo("restoreWhileRunning")}).`,
  },
};

const CHANGES: Readonly<Record<Change["state"], string>> = {
  removed: "was removed",
  replaced: "was replaced or overwritten",
  unknown: "has appeared, and this server did not write it",
  remounted: "is on another device than at the start",
};

export function describeChange({ name, state }: Change, description: ServerDescription): string {
  return `${displayName(name, description)} ${CHANGES[state]}`;
}

export function waitForStorage(storage: Writability, isMember: boolean): Waiting | undefined {
  if (storage.writes === "taken") return undefined;
  if ("mount" in storage && storage.mount !== undefined) return waitForRestart(storage);
  const name = storage.cause;
  const { kind, says } = FILE_WAITS[name];
  if (storage.writes === "delayed") return { name, kind, reason: `this server ${says}`, command: STATUS };
  const advice =
    name === "diskFull"
      ? `To make room, follow ${cite("fullDisk")}`
      : `${isMember ? "Unless the other members serve, its" : "Its"} memory may have the only copy of some writes. ` +
        `Before you stop it, follow ${cite("unrepairedFiles")}`;
  return { name, kind, reason: `this server ${says}: ${printable(storage.detail)}. ${advice}`, command: STATUS };
}

function waitForRestart({ mount, detail }: Obstacle): Waiting {
  const name = mount === "logs" ? "logsAppeared" : "foreignFiles";
  const { kind, says } = name === "logsAppeared" ? WAITS[name] : FILE_WAITS[name];
  const seen =
    name === "logsAppeared"
      ? `${says} this server's directories since it started without them`
      : `this server ${says}: ${printable(detail)}`;
  const advice = "Once all its disks are mounted, stop this server, and start it with the command";
  const reason = `${seen}. It has stored no data under the mount point. ${advice}`;
  return { name, kind, reason, command: "vivarium serve zoo.cfg" };
}

/** Why a server whose files are obstructed does not exit with 0. */
export function describeStop({ mount, detail }: Obstacle): string {
  if (mount === undefined) return `the files may lack what a restart needs: ${detail}`;
  return `${detail}. Nothing was written there. Once all its disks are mounted, start this server again`;
}

/** Undefined if no file was `restored`. */
export function describeRestore([first]: readonly FileName[], description: ServerDescription): string | undefined {
  if (first === undefined) return undefined;
  return (
    `this server ${FILE_WAITS.restoreIgnored.says}: ${printable(displayName(first, description))} has appeared after ` +
    `its whole history was removed. The directory may now mix both histories, so do not rely on a restart. To serve ` +
    `the backup, seed from the original backup: follow ${cite("restoreWhileRunning")}`
  );
}

/** Adds a restore under the running server to its other reason, if it has one. */
export function withRestore(
  waiting: Waiting | undefined,
  restored: readonly FileName[],
  description: ServerDescription,
): Waiting | undefined {
  const reason = describeRestore(restored, description);
  if (reason === undefined) return waiting;
  if (waiting !== undefined) return { ...waiting, reason: `${waiting.reason}. Also, ${reason}` };
  return { name: "restoreIgnored", kind: FILE_WAITS.restoreIgnored.kind, reason, command: STATUS };
}
