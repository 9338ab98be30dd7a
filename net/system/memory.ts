/**
 * The memory of this process, against the limit that it would reach first. `process.constrainedMemory()` does not say
 * which limit it reports, and so not which use counts against it.
 */
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import v8 from "node:v8";
import type { MemoryUse } from "../../core/config.ts";

/** Returns an empty text for a file that cannot be read. */
type Read = (file: string) => string;

interface Limit {
  readonly limitedBy: string;
  readonly limit: number;
  /** The line of /proc/self/status that counts against it. By default, the resident memory does. */
  readonly usage?: RegExp;
}

/** A limit can be changed from outside the process. */
const LIMITS_KEPT_MS = 10_000;
const DATA_SEGMENTS = /^VmData:\s+(\d+)/m;
const RESIDENT = /^VmRSS:\s+(\d+)/m;
const ADDRESS_SPACE = /^VmSize:\s+(\d+)/m;

export function memoryGauge(read: Read = readKernelFile): () => MemoryUse | undefined {
  const limitsNow = cached(() => limitsOf(read));
  return () => {
    const resident = residentBytes();
    if (resident === undefined) return undefined;
    const uses = limitsNow().map(({ usage, ...limit }) => ({
      used: usage === undefined ? resident : statusBytes(read, usage),
      ...limit,
    }));
    return uses.sort((a, b) => a.limit - a.used - (b.limit - b.used))[0];
  };
}

/** The most memory that the process may use. A ulimit also counts address space that Node reserves at its start. */
export function memoryLimitGauge(read: Read = readKernelFile): () => number {
  const reserved = new Map<RegExp | undefined, number>();
  const reservedOf = (usage: RegExp | undefined): number =>
    usage === undefined ? 0 : Math.max(0, statusBytes(read, usage) - statusBytes(read, RESIDENT));
  return cached(() =>
    Math.min(...limitsOf(read).map(({ limit, usage }) => limit - reserved.getOrInsertComputed(usage, reservedOf))),
  );
}

function cached<T>(compute: () => T): () => T {
  let value: T;
  let readAt = -Infinity;
  return () => {
    if (performance.now() >= readAt + LIMITS_KEPT_MS) [value, readAt] = [compute(), performance.now()];
    return value;
  };
}

function statusBytes(read: Read, line: RegExp): number {
  return 1024 * Number(line.exec(read("/proc/self/status"))?.[1] ?? 0);
}

/**
 * V8 aborts when the old generation is full. The limit that it reports includes the young generation, which does not
 * shrink with `--max-old-space-size` and can be the larger part.
 */
export function heapUse(): MemoryUse {
  const old = v8.getHeapSpaceStatistics().filter((space) => !space.space_name.startsWith("new_"));
  const used = old.reduce((sum, space) => sum + space.space_used_size, 0);
  const flags = [process.env["NODE_OPTIONS"], ...process.execArgv].join(" ");
  const megabytes = Number([...flags.matchAll(/--max[-_]old[-_]space[-_]size="?(\d+)/g)].at(-1)?.[1]) || Infinity;
  const limit = Math.min(megabytes * 2 ** 20, v8.getHeapStatistics().heap_size_limit);
  return { used, limit, limitedBy: "--max-old-space-size" };
}

function limitsOf(read: Read): Limit[] {
  const ulimits = read("/proc/self/limits");
  return [
    { limitedBy: "the machine", limit: os.totalmem() },
    ...cgroupFiles(read).map((file) => ({ limitedBy: "the container or cgroup", limit: Number(read(file)) })),
    { limitedBy: "ulimit -d", limit: Number(/^Max data size +(\d+)/m.exec(ulimits)?.[1]), usage: DATA_SEGMENTS },
    {
      limitedBy: "ulimit -v",
      limit: Number(/^Max address space +(\d+)/m.exec(ulimits)?.[1]),
      usage: ADDRESS_SPACE,
    },
  ].filter(({ limit }) => limit > 0);
}

/** Of this process's cgroup and all above it. A container may have its own cgroup mounted as the root. */
function cgroupFiles(read: Read): string[] {
  const groups = read("/proc/self/cgroup");
  const version1 = /^\d+:(?:\w+,)*memory(?:,\w+)*:(\/.*)$/m.exec(groups)?.[1];
  const parts = (version1 ?? /^0::(\/.*)$/m.exec(groups)?.[1])?.split("/") ?? [];
  const [mount, names] = version1 ? ["memory", ["memory.limit_in_bytes"]] : ["", ["memory.max", "memory.high"]];
  return parts.flatMap((_, i) =>
    names.map((name) => path.posix.join("/sys/fs/cgroup", mount, ...parts.slice(0, i + 1), name)),
  );
}

/** Undefined while there is no descriptor to read it with. */
function residentBytes(): number | undefined {
  try {
    return process.memoryUsage.rss();
  } catch {
    return undefined;
  }
}

function readKernelFile(file: string): string {
  try {
    return fs.readFileSync(file, "utf8");
  } catch {
    return "";
  }
}
