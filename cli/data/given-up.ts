/**
 * Describes the writes in one member's logs that `vivarium data accept-loss` gives up. Of the other copy only the name is
 * known, and zxids are comparable only within one history, so the text says where the list is uncertain.
 */
import fs from "node:fs";
import { cite } from "../../core/base/manual.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { epochOf, ZXID_ZERO } from "../../core/base/zxid.ts";
import { TXN_HEADER_BYTES } from "../../core/protocol/txns.ts";
import type { CopyName } from "../../core/server/loss-request.ts";
import { isEmptyCopy } from "../../core/server/loss-request.ts";
import { DamageError } from "../../core/storage/disk/damage.ts";
import { StorageError } from "../../core/storage/disk/disk-runner.ts";
import { fileIn, LOG_DIRECTORY, logsFrom, logsIn, REWRITE_NOTE } from "../../core/storage/disk/files.ts";
import type { LogFile } from "../../core/storage/disk/files.ts";
import { readCommit } from "../../core/storage/member/commit-record.ts";
import { hasCommit } from "../../core/storage/member/evidence.ts";
import { Lineage } from "../../core/storage/member/lineage-file.ts";
import { lastTxnAt } from "../../core/storage/member/lineage.ts";
import { UnfinishedRepair } from "../../core/storage/rewrite/repair-files.ts";
import { intAt } from "../../core/storage/snapshot/snapshot-body.ts";
import { zxidIn } from "../../core/storage/log/txn-log-reader.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import { historyOf, planSalvage, tryStart } from "../../net/data/dry-runs.ts";
import { originalName, readLog } from "../../net/data/read-files.ts";
import { pathOf, runJobReadOnly } from "../../net/data/read-only-host.ts";
import { isDataDirectory } from "./arguments.ts";
import { NO_WRITES } from "./kept.ts";
import { hex, recordLine, txnRecord } from "./records.ts";
import { quoted } from "../options/usage.ts";

const SAMPLE_MAX = 10;
const LINE_MAX = 300;
const IF_SAME_HISTORY =
  "The next count leaves out the writes up to the copy's zxid. The copy has those only if it is an earlier state of " +
  "the same history, so a count of 0 does not prove that nothing is given up.";

interface Writes {
  /** Their number and range, and the first few. */
  readonly lines: readonly string[];
  /** A line for each part of the logs that cannot be read. */
  readonly damage: readonly string[];
  readonly lastLogged: number;
}

export function* describeGivenUp(config: ServeConfig, copy: CopyName | undefined): Generator<string> {
  const commit = runJobReadOnly(config, readCommit);
  const logs = logsOf(config);
  const lineage = new Lineage();
  const failure = runJobReadOnly(config, (io) => lineage.load(io, { lastZxid: ZXID_ZERO }));
  if (failure instanceof StorageError) throw failure;
  const named = copy && lastTxnAt(lineage.spans, copy.zxid);
  const [snapshot] = historyOf(config).snapshots;
  const epoch = epochOf(Math.max(logs.at(-1)?.zxid ?? 0, snapshot?.zxid ?? 0) as Zxid);
  const { isForeign, isOwnFork, sharedUpTo, lacksAfter, mayHaveDiverged } = compare(lineage, epoch, copy);
  const after = mayHaveDiverged ? ZXID_ZERO : (sharedUpTo ?? named ?? survivingZxid(config));
  const { lines, damage, lastLogged } = writesAfter(config, logs, after);
  const last = Math.max(lastLogged, snapshot?.zxid ?? 0);

  if (!isDataDirectory(config.dataDir))
    yield `${config.dataDir} has no version-2, so only the logs are read. First check that its volume is mounted.`;
  if (last === 0) yield "No transaction was found on this member.";
  else if (copy === undefined) yield `This member loads up to ${hex(after)}. A better copy may have its later writes.`;
  else if (isEmptyCopy(copy)) yield "An empty start gives up this member's whole history.";
  else if (isForeign && named === last && lacksAfter === undefined)
    yield (
      'The copy ends where this member does. If "vivarium status" says that it is this member\'s, nothing is given ' +
      "up here. Otherwise this member's whole history may be."
    );
  else if (mayHaveDiverged)
    yield (
      "The copy is not shown to have this member's history, so all of that may be given up. If the two sides were " +
      "once one ensemble, the writes from before they parted stay."
    );
  else if (isOwnFork) yield `The chosen copy is of this member's side, and ends at ${hex(copy.zxid)}.`;
  else if (sharedUpTo !== undefined)
    yield `The chosen copy has this member's history only up to ${hex(after)}. This member gives up its later writes.`;
  else {
    yield `The chosen copy ends at ${hex(copy.zxid)}. This member gives up its later writes, unless the copy has received them since.`;
    yield (
      'If "vivarium status" says that the data has diverged, this member gives up earlier writes too. ' +
      "To list all its writes, pass --empty --dry-run in place of --copy."
    );
  }
  if (logs.length > 0) {
    yield* lines;
    if (mayHaveDiverged && lacksAfter !== undefined) {
      yield `The copy has none of this member's writes after ${hex(lacksAfter)}, so at least those are given up.`;
      yield* writesAfter(config, logs, lacksAfter).lines;
    } else if (mayHaveDiverged && named !== undefined && named > 0) {
      yield IF_SAME_HISTORY;
      yield* writesAfter(config, logs, named).lines;
    }
    yield* damage;
  } else
    yield `${config.dataLogDir} holds no log, so the writes cannot be listed. A seeded member has none. If this member's dataLogDir is another directory, name it with --log-dir.`;
  const isLacking = !(commit instanceof StorageError) && commit !== undefined && commit.zxid > Math.max(last, after);
  if (isLacking && logs.length > 0 && hasCommit(lineage.spans, commit.zxid, commit))
    yield `This member had committed writes up to ${hex(commit.zxid)}, which its logs lack. First see ${cite("earlierLogs")}.`;
  if (snapshot !== undefined && snapshot.zxid > after)
    yield `A snapshot may hold more: ${printCommand(pathOf(config, snapshot.file))}`;
  yield "Other members' files were not read. To see their writes, run this command beside each, with --dry-run.";
}

/** What a member's lineage shows of a copy, of which only the name is known. */
interface Comparison {
  /** The copy has another id than the member's data. */
  readonly isForeign?: boolean;
  readonly isOwnFork?: boolean;
  /** The last txn that both have. */
  readonly sharedUpTo?: Zxid | undefined;
  /** The copy has none of the member's txns after this one. It may lack earlier ones too. */
  readonly lacksAfter?: Zxid | undefined;
  readonly mayHaveDiverged?: boolean;
}

/** `epoch` is the latest in the member's files. */
function compare(lineage: Lineage, epoch: number, copy: CopyName | undefined): Comparison {
  if (copy === undefined) return {};
  const fork = lineage.openChoice?.kind === "fork" ? lineage.openChoice : undefined;
  // Two sides that took writes while apart have used the same zxids.
  const isAhead = epoch > epochOf(copy.zxid);
  if (fork?.id === copy.ensemble) return { isOwnFork: true, mayHaveDiverged: isAhead };
  const isForeign = copy.ensemble !== (lineage.identity?.id ?? 0) || lineage.isGivenUp;
  // A fork has the id of a span that it lacks.
  const lacksAfter = lineage.spans.find(({ id }) => id === copy.ensemble)?.after;
  if (fork?.sharedUpTo !== undefined && (!isForeign || lacksAfter !== undefined))
    return { sharedUpTo: fork.sharedUpTo };
  return { isForeign, lacksAfter, mayHaveDiverged: isForeign || isAhead || fork !== undefined };
}

/** Oldest first. An unfinished repair may have renamed the history to `damaged-*`. */
function logsOf(config: ServeConfig): LogFile[] {
  const isInRepair = fs.existsSync(pathOf(config, REWRITE_NOTE));
  return fs
    .readdirSync(pathOf(config, LOG_DIRECTORY))
    .flatMap((name) =>
      logsIn([{ name: isInRepair && name.startsWith("damaged-") ? originalName(name) : name, size: 0 }]).map((log) => ({
        ...log,
        file: fileIn(LOG_DIRECTORY, name),
      })),
    )
    .sort((a, b) => a.zxid - b.zxid);
}

/** The best copy has at least this. */
function survivingZxid(config: ServeConfig): Zxid {
  const start = tryStart(config);
  if (start instanceof UnfinishedRepair) return planSalvage(config).after?.zxid ?? ZXID_ZERO;
  if (start instanceof DamageError) return start.surviving;
  if (start instanceof StorageError) throw start;
  return start.zxid;
}

/** Decodes only the sample and the headers, because a log may have millions of txns. */
function writesAfter(config: ServeConfig, logs: LogFile[], after: Zxid): Writes {
  const [sample, commands, damage]: [string[], string[], string[]] = [[], [], []];
  let [count, first, last, lastLogged, from, to] = [0, 0, 0, 0, 0, 0];
  // The logs from before a repair may overlap with later ones.
  for (const log of logs.some(({ file }) => file.includes("/damaged-")) ? logs : logsFrom(logs, after)) {
    const [file, before] = [pathOf(config, log.file), count];
    for (const entry of readLog(file, config.server)) {
      if ("damage" in entry) {
        damage.push(`What is unreadable is not counted: ${file}, ${entry.damage}`);
        continue;
      }
      const zxid = zxidIn(entry.payload, 0);
      lastLogged = Math.max(lastLogged, zxid);
      // A header ends with the time and the type.
      const word = (back: number): number => intAt(entry.payload, TXN_HEADER_BYTES - back);
      if (zxid <= after || NO_WRITES.has(word(4))) continue;
      [last, to] = [zxid, word(12) * 2 ** 32 + (word(8) >>> 0)];
      if (count === 0) [first, from] = [last, to];
      if (count++ >= SAMPLE_MAX) continue;
      const line = recordLine(txnRecord(entry, false));
      sample.push(`  ${line.length > LINE_MAX ? `${line.slice(0, LINE_MAX)}...` : line}`);
    }
    if (count > before) commands.push(`  ${printCommand(file)}`);
  }
  const title = `Readable writes${after > 0 ? ` after ${hex(after)}` : ""}: ${count}`;
  if (count === 0) return { lines: [`${title}.`], damage, lastLogged };
  const range = `${hex(first)} (${new Date(from).toJSON()}) to ${hex(last)} (${new Date(to).toJSON()})`;
  const rest = count > SAMPLE_MAX ? `${count - SAMPLE_MAX} more are not shown. ` : "";
  return { lines: [`${title}, from ${range}.`, ...sample, `${rest}To see all:`, ...commands], damage, lastLogged };
}

function printCommand(file: string): string {
  return `vivarium data print ${quoted(file)}`;
}
