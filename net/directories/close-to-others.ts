/** Takes other users' access to the data away, which Apache, releases before 0.12.0, `mkdir` and `cp` leave open. */
import fs from "node:fs";
import path from "node:path";
import type { Facts } from "../../core/actor.ts";
import type { ServeConfig } from "../config/file.ts";
import { HISTORY_NAME } from "../system/data-access.ts";
import { isWindows } from "../system/platform.ts";

const OTHERS = 0o007;
const GROUP_AND_OTHERS = 0o077;
/** Also matches kept and temporary files. */
const DATA_FILE = /(^|-)(snapshot|log)\.|^version-2$/;

/** `open` means that the mode could not be changed. */
type Outcome = "unchanged" | "closed" | "open";

/** Call it with the directories locked, and before recovery. Never throws. */
export function closeToOthers({ dataDir, dataLogDir }: ServeConfig, facts: Facts): void {
  // Windows has access lists in place of modes.
  if (isWindows()) return;
  const found: Record<Outcome, string[]> = { unchanged: [], closed: [], open: [] };
  for (const file of new Set([dataDir, dataLogDir].flatMap(historyIn))) found[close(file)].push(file);
  if (found.closed.length > 0) {
    facts.log("info", "closed the data to other users; a backup agent and these paths must have this server's group", {
      paths: found.closed.join(", "),
    });
  }
  if (found.open.length > 0) {
    facts.log("warn", "cannot close the data to other users; check that this server's user owns it and may chmod it", {
      paths: found.open.join(", "),
    });
  }
  for (const name of namesIn(dataDir, /^sessionKey(\.tmp)?$/)) closeKey(path.join(dataDir, name), facts);
}

/** No backup needs the key, so the group loses its access too. The target of a link may be another program's, and stays. */
function closeKey(file: string, facts: Facts): void {
  const isOpen = (): boolean => {
    const stats = statOf(file, fs.statSync);
    return stats?.isFile() === true && (stats.mode & GROUP_AND_OTHERS) !== 0;
  };
  if (!isOpen()) return;
  const stats = statOf(file);
  if (stats?.isFile() === true) removeAccess(file, stats, GROUP_AND_OTHERS);
  if (isOpen()) facts.log("warn", KEY_OPEN, { path: file });
  else facts.log("info", "closed the file sessionKey to other users", { path: file });
}

const KEY_OPEN =
  "cannot close the file sessionKey to other users, who can take over sessions with it; make this server's user its owner, and then give it mode 600";

function removeAccess(file: string, { mode }: fs.Stats, bits: number): void {
  try {
    fs.chmodSync(file, mode & 0o7777 & ~bits);
  } catch {
    // Some file systems ignore the call without an error, so only the mode tells.
  }
}

/** Real paths. The server writes wherever `version-2` leads, but another link counts only if it leads to a history. */
function historyIn(volume: string): string[] {
  return namesIn(volume, HISTORY_NAME).flatMap((name) => {
    try {
      const target = fs.realpathSync(path.join(volume, name));
      return name === "version-2" || HISTORY_NAME.test(path.basename(target)) ? [target] : [];
    } catch {
      return [];
    }
  });
}

/** In a directory of another owner, the files may still be the server's. */
function close(file: string): Outcome {
  const stats = statOf(file);
  if (stats === undefined || stats.isSymbolicLink() || (stats.mode & OTHERS) === 0) return "unchanged";
  removeAccess(file, stats, OTHERS);
  if (((statOf(file)?.mode ?? 0) & OTHERS) === 0) return "closed";
  if (!stats.isDirectory()) return "open";
  const inner = new Set(namesIn(file, DATA_FILE).map((name) => close(path.join(file, name))));
  return inner.has("open") ? "open" : inner.has("closed") ? "closed" : "unchanged";
}

function namesIn(directory: string, pattern: RegExp): string[] {
  try {
    return fs.readdirSync(directory).filter((name) => pattern.test(name));
  } catch {
    // Recovery reports a directory that it needs.
    return [];
  }
}

function statOf(file: string, stat: (file: string) => fs.Stats = fs.lstatSync): fs.Stats | undefined {
  try {
    return stat(file);
  } catch {
    return undefined;
  }
}
