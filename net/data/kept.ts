/** Finds the files that a server's recoveries have kept, for `vivarium data kept` and the gauge of their size. */
import { readdir, stat } from "node:fs/promises";
import path from "node:path";
import { KEPT_PREFIX } from "../../core/storage/disk/kept-files.ts";
import { backgroundGauge } from "../system/background-gauge.ts";
import { inTurn } from "../host/in-turn.ts";

/** Beside `version-2`. No purge removes these. */
const PERMANENT = /^(set-aside\.-?\d+|before-restore\.[0-9a-f]+|abandoned-restore\.[0-9a-f]+)$/;
const MEASURE_INTERVAL_MS = 5000;

export interface Kept {
  /** A directory's name, or a pattern for files in `version-2`. */
  readonly name: string;
  readonly isPermanent: boolean;
  readonly files: string[];
  bytes: number;
}

/** A file that disappears meanwhile is left out. */
export async function findKept(dataDir: string, dataLogDir: string): Promise<Kept[]> {
  const found = new Map<string, Kept>();
  const seen = new Set<string>();
  const namesIn = async (directory: string): Promise<string[]> =>
    (await inTurn(dataDir, () => readdir(directory)).catch(unlessMissing))?.sort() ?? [];
  const add = async (name: string, isPermanent: boolean, file: string): Promise<void> => {
    const stats = await inTurn(dataDir, () => stat(file)).catch(unlessMissing);
    if (stats?.isDirectory() === true) {
      for (const child of await namesIn(file)) await add(name, isPermanent, path.join(file, child));
      return;
    }
    // dataLogDir may be dataDir under another name.
    if (stats === undefined || seen.has(`${name}/${path.basename(file)}`)) return;
    seen.add(`${name}/${path.basename(file)}`);
    const kept = found.get(name) ?? { name, isPermanent, files: [], bytes: 0 };
    found.set(name, kept);
    kept.files.push(file);
    kept.bytes += stats.size;
  };
  for (const root of new Set([dataDir, dataLogDir])) {
    for (const name of await namesIn(root)) if (PERMANENT.test(name)) await add(name, true, path.join(root, name));
    for (const name of await namesIn(path.join(root, "version-2"))) {
      const prefix = KEPT_PREFIX.exec(name)?.[0];
      if (prefix !== undefined) await add(`${prefix}*`, false, path.join(root, "version-2", name));
    }
  }
  return [...found.values()];
}

export function keptGauges(
  dataDir: string,
  dataLogDir: string,
): Record<"keptBytes" | "setAsideBytes", () => number | undefined> {
  const sets = backgroundGauge(MEASURE_INTERVAL_MS, () => findKept(dataDir, dataLogDir));
  return {
    keptBytes: () => bytesOf(sets()),
    setAsideBytes: () => bytesOf(sets()?.filter(({ name }) => name.startsWith("set-aside."))),
  };
}

function bytesOf(sets: readonly Kept[] | undefined): number | undefined {
  return sets?.reduce((sum, { bytes }) => sum + bytes, 0);
}

function unlessMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
}
