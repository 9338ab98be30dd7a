/**
 * Checks the bytes of each file as a server writes it (F6), because few files are ever read again. Their values come
 * from the model, the logged txns and the other servers' files. Register it after the `DiskTruth`.
 */
import type { DiskOutcome, RoleName } from "../../../core/actor.ts";
import { crc32 } from "../../../core/base/checksums.ts";
import { decodeUtf8 } from "../../../core/jute/utf8.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { readTxnEntry } from "../../../core/protocol/txns.ts";
import { emptyTree } from "../../../core/storage/snapshot/empty-tree.ts";
import { LINEAGE_FILE } from "../../../core/storage/disk/files.ts";
import { COMMIT_FILE } from "../../../core/storage/member/commit-record.ts";
import { intAt } from "../../../core/storage/snapshot/snapshot-body.ts";
import { SnapshotReader } from "../../../core/storage/snapshot/snapshot-reader.ts";
import type { DataTree } from "../../../core/tree/data-tree.ts";
import { NO_LISTENER, NO_NODE } from "../../../core/tree/data-tree.ts";
import { CONFIG_PATH } from "../../../core/tree/paths.ts";
import { nameOf } from "../../base/names.ts";
import type { Ensemble } from "../../ensemble/ensemble.ts";
import type { Fault } from "../../faults/table.ts";
import type { TreeModel } from "../../model/tree-model.ts";
import type { DiskRequest } from "../../world/disk/disk.ts";
import type { DiskTruth } from "../disk-truth.ts";
import { parseName } from "./file-names.ts";
import { readEntries } from "./log-entries.ts";
import { readFrame } from "./snapshot-frame.ts";
import type { Checker } from "../checker.ts";
import type { Finding, ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

/** "ZKLG", the version, and the database id. */
const LOG_HEADER: readonly number[] = [0x5a4b4c47, 2, 0, 0];
const LINEAGE =
  /^(version 1\n(?:seeded \w+\n)?(?:other\n)?(?:salvaged \w+\n)?(?:awaits logs\n)?(?:continues own\n)?(?:choice (?:seeded \w+|fork(?: \w+)+)\n(?:shared \w+\n)?)?(?:ensemble \w+ (?:empty|data) \w+\n)?(?:loss \w+ \w+\n)?(?:span \w+ \w+ \w+\n)*)crc (\w+)\n$/;
const COMMIT = /^(version 1\ncommitted (\w+) \w+\n)crc (\w+)\n$/;

interface Run {
  readonly ensemble: () => Ensemble;
  readonly disks: DiskTruth;
  /** Each server has its own, because an operator's procedure has several that use the same zxids. */
  readonly histories: {
    modelAt(host: string, zxid: number): TreeModel | undefined;
    txnOf(host: string, zxid: number): Uint8Array | undefined;
  };
  /** They end after a wrong step, and before probes forge histories. */
  readonly recoveries: { readonly isOff: boolean };
  /** The server that `host` knows by `id`. */
  readonly nameOf: (id: number, host: string) => string;
  readonly report: ReportViolation;
}

export class FileContents implements Checker {
  readonly name = "F6";
  premises = 0;
  readonly #run: Run;
  /** The first lineage that ended with each span. */
  readonly #lineages = new Map<string, string>();
  readonly #adopted = new Set<string>();
  /** The established leaders, and the highest zxid that one of them has committed. */
  readonly #leaders = new Set<string>();
  #committed = 0;
  /** A server that could not write or read its list takes every voter for joined. */
  #mayPresumeJoined = false;

  constructor(run: Run) {
    this.#run = run;
  }

  onEstablished(host: string, _epoch: number, last: number): void {
    this.#leaders.add(host);
    this.onCommitted(host, last);
  }

  onCommitted(host: string, zxid: number): void {
    if (zxid > this.#committed && this.#leaders.has(host)) this.#committed = zxid;
  }

  onRole(host: string, role: RoleName, epoch: number): void {
    const { disks, histories, recoveries, report } = this.#run;
    if (role !== "leading") this.#leaders.delete(host);
    if (epoch === 0 || role === "readonly" || recoveries.isOff || disks.mayBeDamaged(host)) return;
    const last = disks.lastOf(host);
    const isKnown = role === "leading" && last < epoch * 2 ** 32 && histories.txnOf(host, last) !== undefined;
    const span = `span ${epoch.toString(16)}00000000 ${isKnown ? `${last.toString(16)} ` : ""}`;
    if (!disks.textOf(host, LINEAGE_FILE).includes(span))
      report("F6", finding`${{ server: host }} serves, but its lineage lacks ${span}`);
  }

  onFault({ kind }: Fault): void {
    // A twin adopts epochs under another server's id.
    this.#mayPresumeJoined ||= kind === "twin";
  }

  onDiskOp(host: string, { verb, name, otherName, bytes }: DiskRequest, outcome: DiskOutcome): void {
    const { ensemble, disks, recoveries, report } = this.#run;
    const readsList = verb === "readAt" && name.endsWith("/joinedMembers") && this.#adopted.has(host);
    if (outcome.kind === "failed") return void (this.#mayPresumeJoined ||= readsList || outcome.error !== "missing");
    const isLog = verb === "append" && name.includes("/log.");
    // The history may have been replaced by the time of this file's rename.
    const isCommit = verb === "append" && name.startsWith(COMMIT_FILE);
    if (!(isLog || isCommit || (verb === "rename" && name.endsWith(".tmp"))) || recoveries.isOff) return;
    this.#mayPresumeJoined ||= disks.mayBeDamaged(host);
    const { disk } = ensemble().host(host);
    const file = disk.file(otherName || name);
    // An open log can be appended to after its removal, and none is created in a removed directory.
    if (file === undefined) return;
    this.premises++;
    const wrong = isLog
      ? wrongInLog(name, bytes!, file.filled - bytes!.length)
      : isCommit
        ? this.#wrongInCommit(host, bytes!)
        : this.#wrongIn(host, otherName, file.read(0, file.filled));
    if (wrong && !disks.mayBeDamaged(host))
      report("F6", finding`${{ server: host }} wrote ${otherName || name}, but ${wrong}`);
  }

  #wrongIn(host: string, name: string, bytes: Uint8Array): Finding | string | false | undefined {
    const { snapshot, epoch } = parseName(name);
    if (snapshot !== undefined) return this.#wrongInSnapshot(host, name, snapshot, bytes);
    const text = decodeUtf8(bytes, 0, bytes.length);
    if (epoch !== undefined && !/^\d+$/.test(text)) return "it is not a decimal number";
    if (epoch === "currentEpoch" && text !== "0") this.#adopted.add(host);
    if (name === LINEAGE_FILE) return this.#wrongInLineage(text, bytes);
    if (name.endsWith("/joinedMembers") && !this.#mayPresumeJoined) {
      // A clone's file may list its own members, and those of the source that it was copied from.
      const hasAdopted = (id: number): boolean =>
        [nameOf(id), this.#run.nameOf(id, host)].some((one) => this.#adopted.has(one));
      const stranger = text.match(/\d+/g)?.find((id) => !hasAdopted(Number(id)));
      return stranger && finding`server ${stranger} has never adopted an epoch`;
    }
    const version = /\.dynamic\.(\w+)$/.exec(name)?.[1];
    if (version === undefined) return undefined;
    const config = version === "next" ? text : `${text}version=${version}`;
    const txn = this.#run.histories.txnOf(host, Number.parseInt(config.slice(config.lastIndexOf("=") + 1), 16));
    const data = (txn && (readTxnEntry(new Reader(txn))?.txn as { data?: Uint8Array } | undefined))?.data;
    return data && decodeUtf8(data, 0, data.length) !== config && "the txn of that version has other members";
  }

  #wrongInLineage(text: string, bytes: Uint8Array): Finding | string | false | undefined {
    const [, body = "", crc] = LINEAGE.exec(text) ?? [];
    if ((crc32(bytes, 0, body.length) >>> 0).toString(16) !== crc) return "its format or its checksum is wrong";
    const span = /span .*\n$/.exec(body)?.[0];
    if (span === undefined) return undefined;
    const shared = body.replace(/^(other|(seeded|salvaged|awaits|continues|choice|shared|loss) .*)\n/gm, "");
    if (!this.#lineages.has(span)) this.#lineages.set(span, shared);
    return this.#lineages.get(span) !== shared && "another server has a different lineage with that span";
  }

  #wrongInCommit(host: string, bytes: Uint8Array): Finding | string | false {
    const [, body = "", hex = "", crc] = COMMIT.exec(decodeUtf8(bytes, 0, bytes.length)) ?? [];
    if ((crc32(bytes, 0, body.length) >>> 0).toString(16) !== crc) return "its format or its checksum is wrong";
    const zxid = Number.parseInt(hex, 16);
    if (zxid > this.#committed) return finding`no leader has committed ${{ zxid }}`;
    return !this.#run.disks.vouchesFor(host, zxid) && finding`${{ zxid }} is not durable there`;
  }

  #wrongInSnapshot(host: string, name: string, zxid: number, stored: Uint8Array): Finding | string | false | undefined {
    const { ensemble, histories } = this.#run;
    const { bytes, until = Infinity, digest } = readFrame(name, stored) ?? {};
    if (bytes === undefined || until < zxid) return "its header, a seal or its last zxid is wrong";
    const txn = histories.txnOf(host, until);
    const logged = digest && txn && readTxnEntry(new Reader(txn))?.digest;
    if (logged && [logged.version, logged.high, logged.low].some((word, i) => (word | 0) !== intAt(digest, 4 * i)))
      return finding`its digest is not that of ${{ zxid: until }}`;
    const model = zxid > 0 ? histories.modelAt(host, zxid) : undefined;
    if (model === undefined) return undefined;
    const tree = emptyTree({ ...ensemble().configOf(host, ensemble().host(host).disk), digestEnabled: false });
    const reader = new SnapshotReader(tree, "none", bytes.length);
    if (reader.feed(bytes, true) !== "loaded") return reader.failure;
    const sessions = model.sessionDifference(reader.sessions);
    if (sessions !== undefined || until === zxid) return sessions ?? model.difference(tree, CONFIG_PATH);
    const isLater = (n: ReturnType<typeof tree.find>): boolean =>
      n !== NO_NODE && Math.max(tree.mzxid(n), tree.pzxid(n)) > until;
    const later = [...model.nodes.keys()].find((path) => path !== CONFIG_PATH && isLater(tree.find(path)));
    if (later !== undefined) return finding`${{ path: later }} has a change after ${{ zxid: until }}`;
    return this.#wrongAfterReplay(host, tree, zxid, until);
  }

  /** A fuzzy snapshot is exact after the txns up to `until`. If not all of them are known, only a recovery shows that. */
  #wrongAfterReplay(host: string, tree: DataTree, zxid: number, until: number): Finding | undefined {
    const { disks, histories } = this.#run;
    if (until === Infinity || disks.mayBeFuzzy(host, until)) return undefined;
    for (let next = zxid + 1; next <= until; next++) {
      const bytes = histories.txnOf(host, next);
      const entry = bytes && readTxnEntry(new Reader(bytes));
      if (entry === undefined) return undefined;
      tree.apply(entry.header, entry.txn, NO_LISTENER);
    }
    const difference = histories.modelAt(host, until)?.difference(tree, CONFIG_PATH);
    return difference && finding`after a replay up to ${{ zxid: until }}, ${difference}`;
  }
}

function wrongInLog(name: string, bytes: Uint8Array, offset: number): Finding | string | false {
  if (offset === 0) return LOG_HEADER.some((word, i) => intAt(bytes, 4 * i) !== word) && "its header is wrong";
  const entries = readEntries(bytes, 0);
  if (intAt(bytes, 0) !== 0 || entries.at(-1)?.end !== bytes.length) return "an entry's frame is wrong";
  const [{ zxid }, isFirst] = [entries[0]!, offset === 4 * LOG_HEADER.length];
  return isFirst && !name.endsWith(`.${zxid.toString(16)}`) && finding`it begins with ${{ zxid }}`;
}
