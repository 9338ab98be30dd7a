/**
 * No periodic snapshot begins before half of `snapCount` txns, or half of `snapSizeLimit` bytes, have been logged since
 * the last one or since the start (F10). periodic-snapshots.ts says which snapshots are periodic.
 */
import { ENTRY_OVERHEAD_BYTES } from "../../core/storage/disk/formats.ts";
import { DefaultMap } from "../base/default-map.ts";
import { finding } from "../base/finding.ts";
import type { Micros } from "../base/time.ts";
import { parseName } from "./disk/file-names.ts";
import type { WatchedServers } from "./sync-delay.ts";

class Progress {
  /** A standalone server reports no role. */
  isServing = true;
  /** The first and the last txn that it has applied since it last began to serve. */
  first = Infinity;
  last = -1;
  /** The txns since the last periodic snapshot. Lost txns count for the server too, so a zxid may repeat. */
  readonly logged: number[] = [];
  /** The snapshot that has begun, and does not have its final name yet. */
  writing: number | undefined;
  /** When a repair of removed files ended. The server then makes up for a snapshot that the repair has interrupted. */
  resumedAt: Micros | undefined;
  /** The txns that a full disk has lost, and the last one before them. A snapshot that was due at one begins there. */
  lost: { readonly after: number; readonly count: number } | undefined;
}

export class EarlySnapshots {
  premises = 0;
  readonly #servers: WatchedServers;
  readonly #progress = new DefaultMap<string, Progress>(() => new Progress());

  constructor(servers: WatchedServers) {
    this.#servers = servers;
    const progress = this.#progress;
    servers.world.hear({
      onExit: (host) => void progress.delete(host),
      onRole: (host, _role, epoch) => void Object.assign(progress.of(host), { isServing: epoch > 0, first: Infinity }),
      // The snapshots of a start, of a restore and of a repair of removed files are not periodic.
      onRecovered: (host) => void (progress.of(host).first = Infinity),
      onMark(host, mark) {
        if (mark === "filesRewritten")
          Object.assign(progress.of(host), { first: Infinity, resumedAt: servers.world.now });
      },
      onLogged: (host, zxid) => void progress.of(host).logged.push(zxid),
      onApplied(host, zxid) {
        const own = progress.of(host);
        if (!own.isServing || own.resumedAt === servers.world.now) return;
        own.first = Math.min(own.first, zxid);
        own.last = zxid;
      },
      onDiskOp: (host, { verb, name }) => {
        if (verb === "sync" && name.endsWith("/probe.tmp")) return this.#onProbe(host);
        const zxid = name.endsWith(".tmp") ? parseName(name.slice(0, -4)).snapshot : undefined;
        if (zxid === undefined) return;
        const own = progress.of(host);
        if (verb === "rename") own.writing = undefined;
        if (verb !== "append" || own.writing === zxid) return;
        own.writing = zxid;
        if (!servers.disks.removals.suspended.has(host)) this.#onBegun(host, zxid);
      },
    });
  }

  /** A server probes for room only after it has given up every txn that it has not applied. */
  #onProbe(host: string): void {
    const own = this.#progress.of(host);
    own.lost = { after: own.last, count: own.logged.length - (own.logged.lastIndexOf(own.last) + 1) };
  }

  #onBegun(host: string, zxid: number): void {
    const { configOf, txnOf, report } = this.#servers;
    const own = this.#progress.of(host);
    const { first, last, logged } = own;
    const config = configOf(host);
    if (config === undefined || zxid < first || zxid > last) return;
    const txns = logged.splice(0, logged.lastIndexOf(zxid) + 1);
    const lost = own.lost?.after === zxid ? own.lost.count : 0;
    if (lost > 0) own.lost = undefined;
    this.premises++;
    const { snapCount, snapSizeLimit } = config;
    if (txns.length + lost > snapCount / 2) return;
    // A txn that has not reached a disk counts as the largest possible one.
    const largest = config.juteMaxBuffer + config.juteMaxBufferExtra;
    const lastUse = new Map(txns.map((each, i) => [each, i]));
    const sizes = txns.map((each, i) => (lastUse.get(each) === i ? txnOf(host, each)?.length : undefined));
    const lostBytes = lost * (largest + ENTRY_OVERHEAD_BYTES);
    const bytes = sizes.reduce((sum: number, size = largest) => sum + size + ENTRY_OVERHEAD_BYTES, lostBytes);
    // The limit is set in KiB, and its half is rounded down to those.
    if (snapSizeLimit > 0 && bytes > Math.floor(snapSizeLimit / 2048) * 1024) return;
    report(
      "F10",
      finding`${{ server: host }} begins a snapshot at ${{ zxid }} after only ${txns.length} transactions; snapCount is ${snapCount}, and snapSizeLimit is ${snapSizeLimit} bytes`,
    );
  }
}
