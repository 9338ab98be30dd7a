/**
 * The one table of what can run out. The warnings in the log and the manual's table are made from it, and a test fires
 * each row's alert from its gauges. Not in Apache.
 */
import type { Facts, Millis } from "../../actor.ts";
import { cite, type Topic } from "../../base/manual.ts";
import { EPOCH_MAX, epochOf } from "../../base/zxid.ts";
import type { CertificateExpiry } from "../../config.ts";
import type { ServerStatus } from "./monitor.ts";
import { SEQUENCE_WARNING } from "./sequence-counters.ts";

type Fields = Readonly<Record<string, unknown>>;

export interface Resource {
  readonly name: string;
  readonly gauges: readonly string[];
  /** The message in the log, and its condition as the manual prints it. */
  readonly warning: string;
  readonly when: string;
  readonly alert: string;
  readonly remedy: Topic;
  readonly check?: {
    readonly every: Millis;
    /** The fields of each warning that is due. */
    readonly shortages: (status: ServerStatus) => readonly Fields[];
  };
}

const [SECOND, MINUTE, HOUR] = [1000, 60_000, 3_600_000];
/** A fifth of a large volume is still ample. */
const AMPLE_DISK_BYTES = 10 * 2 ** 30;
const LINES_MAX = 10;

export const RESOURCES: readonly Resource[] = [
  {
    name: "disk",
    gauges: ["snapshot", "log"].flatMap((volume) => [`${volume}_volume_free_bytes`, `${volume}_volume_size_bytes`]),
    warning: "disk space is running out",
    when: "less than a fifth of a volume, and less than 10 GiB, is free",
    alert: "ZooKeeperDiskLow",
    remedy: "fullDisk",
    check: {
      every: SECOND,
      shortages: ({ config: { description } }) =>
        Object.entries(description.volumes?.() ?? {})
          .filter(([volume]) => volume === "snapshot" || description.dataLogDir !== description.dataDir)
          .filter(([, { free, size }]) => free < Math.min(size / 5, AMPLE_DISK_BYTES))
          .map(([volume, { free, size }]) => ({
            directory: volume === "log" ? description.dataLogDir : description.dataDir,
            free,
            size,
          })),
    },
  },
  {
    name: "memory",
    gauges: ["memory_used_bytes", "tree_copy_bytes", "memory_limit_bytes"],
    warning: "memory is running out",
    when: "the process and a second copy of the tree would take more than 80 % of the limit",
    alert: "ZooKeeperMemoryLow",
    remedy: "memory",
    check: {
      every: SECOND / 4,
      shortages(status) {
        const [memory, treeCopy] = [status.config.description.memory?.(), treeCopyBytes(status)];
        return memory !== undefined && memory.used + treeCopy > 0.8 * memory.limit ? [{ ...memory, treeCopy }] : [];
      },
    },
  },
  {
    name: "JavaScript heap",
    gauges: ["heap_used_bytes", "heap_limit_bytes"],
    warning: "the JavaScript heap is running out",
    when: "more than 60 % is in use",
    alert: "ZooKeeperHeapLow",
    remedy: "memory",
    check: {
      every: SECOND,
      shortages({ config }) {
        const heap = config.description.heap?.();
        return heap !== undefined && heap.used > 0.6 * heap.limit ? [{ ...heap }] : [];
      },
    },
  },
  {
    name: "file descriptors",
    gauges: ["open_file_descriptor_count", "max_file_descriptor_count"],
    warning: "file descriptors are running out",
    // Under a small limit, clients are refused from 69 % on.
    when: "more than 60 % are open",
    alert: "ZooKeeperDescriptorsLow",
    remedy: "fileDescriptors",
    check: {
      // Counting takes time in proportion to their number.
      every: MINUTE,
      shortages({ config }) {
        const [open, max] = config.description.fileDescriptors?.() ?? [0, -1];
        return max > 0 && open > 0.6 * max ? [{ open, max }] : [];
      },
    },
  },
  {
    name: "certificates",
    gauges: ["certificates_expiring", "certificate_expiry_seconds"],
    warning: "a certificate expires soon, or has expired",
    when: "less than 30 days, and less than a quarter of its lifetime, are left",
    alert: "ZooKeeperCertificateExpires",
    remedy: "expiringCertificates",
    check: {
      every: 10 * SECOND,
      shortages: ({ config }) =>
        (config.description.certificates?.() ?? [])
          .filter(isExpiring)
          .map(({ key, subject, validTo }) => ({ key, subject, validTo })),
    },
  },
  // sequence-counters.ts warns for each node.
  {
    name: "sequence counters",
    gauges: ["sequence_counter_max"],
    warning: SEQUENCE_WARNING,
    when: "half of a node's numbers are used",
    alert: "ZooKeeperSequenceCounterHigh",
    remedy: "sequenceCounters",
  },
  {
    name: "epochs",
    gauges: ["epochs_left"],
    warning: "epochs are running out",
    when: "half of the epochs are used",
    alert: "ZooKeeperEpochHigh",
    remedy: "epochs",
    check: {
      every: MINUTE,
      shortages: (status) => (epochsLeft(status) < EPOCH_MAX / 2 ? [{ left: epochsLeft(status) }] : []),
    },
  },
];

/** An estimate of the memory that a backup or a restore adds. */
export function treeCopyBytes({ state }: ServerStatus): number {
  return state?.tree.memoryBytes ?? 0;
}

export function epochsLeft({ acceptedEpoch, state }: ServerStatus): number {
  return EPOCH_MAX - (acceptedEpoch ?? (state === undefined ? 0 : epochOf(state.tree.lastProcessedZxid)));
}

/** Automatic renewal commonly comes when a third of the lifetime is left, and must cause no warning. */
export function isExpiring({ left, lifetime }: CertificateExpiry): boolean {
  return left < Math.min(30 * 24 * HOUR, lifetime / 4);
}

/** Warns of each shortage when it is found, and then once an hour. */
export class ResourceWarnings {
  readonly #checkAt: Map<Resource, Millis> = new Map();

  tick(facts: Facts, now: Millis, status: ServerStatus): void {
    for (const resource of RESOURCES) {
      const { check, warning, remedy } = resource;
      if (check === undefined || now < (this.#checkAt.get(resource) ?? -Infinity)) continue;
      const shortages = check.shortages(status);
      this.#checkAt.set(resource, now + (shortages.length > 0 ? HOUR : check.every));
      for (const fields of shortages.slice(0, LINES_MAX))
        facts.log("warn", warning, { ...fields, advice: `follow ${cite(remedy)}` });
    }
  }
}
