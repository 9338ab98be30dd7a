/**
 * Checks that what a disk operation relies on is durable before it (F5). A crash shows a missing fsync only if it falls
 * between the two and keeps the later one alone; these rules need no crash. Register it after the `DiskTruth`.
 */
import { REWRITE_NOTE } from "../../../core/storage/disk/files.ts";
import { FILE_HEADER_BYTES } from "../../../core/storage/disk/formats.ts";
import type { Ensemble } from "../../ensemble/ensemble.ts";
import type { Disk } from "../../world/disk/disk.ts";
import type { DiskTruth } from "../disk-truth.ts";
import type { Observer } from "../../faults/fact-listener.ts";
import type { ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

const CHANGES: ReadonlySet<string> = new Set(["append", "rename", "remove", "truncate"]);
const LEAVES_HISTORY = /^(remove|rename|truncate) \w+\/version-2\/(log|snapshot)\.\w+(\.gz|\.snappy)?( |$)/;
const PUBLISHES_SNAPSHOT = /^rename \S+\/snapshot\.\S+\.tmp/;
const WRITES_NOTE = /^rename \S+\/rewriting\.tmp/;
const OPENS_LOG = /^append \S+\/log\.\w+$/;
const WRITES_IN_PLACE = /^(append|truncate) (?!.*(\.tmp$|[/-]log\.|\/newestLog\.|\/reached\.|\/secretPasswords$))/;

interface Rule {
  readonly step: RegExp;
  readonly needs: RegExp;
  readonly note?: RegExp;
}

/** No operation `step` happens while a change `needs` is unsynced. `note`: only with such a `rewriting` file. */
const ORDER: readonly Rule[] = [
  { step: LEAVES_HISTORY, needs: WRITES_NOTE },
  { step: LEAVES_HISTORY, needs: PUBLISHES_SNAPSHOT, note: /./ },
  { step: PUBLISHES_SNAPSHOT, needs: WRITES_NOTE },
  { step: WRITES_NOTE, needs: PUBLISHES_SNAPSHOT, note: /^keep/ },
  { step: WRITES_NOTE, needs: /^create \S+\/snapshot\./, note: /^(aside|replaced)/ },
  { step: WRITES_NOTE, needs: /^create \S+\/truncated-/, note: /^truncate/ },
  { step: WRITES_NOTE, needs: /^rename \S+ (damaged|replaced)-/, note: /^repair receiving/ },
  { step: /^remove \S+\/rewriting$/, needs: LEAVES_HISTORY },
  { step: /^remove \S+\/rewriting$/, needs: /^create \w+\/(set-aside|before-restore)/ },
  { step: /^truncate /, needs: /^(create|rename) \S+\/(damaged-|set-aside)/ },
  { step: /^remove \S+\/(newestLog|reached)\./, needs: WRITES_NOTE },
  { step: /^rename conf\/zoo\.cfg\.tmp/, needs: /\.dynamic\.[0-9a-f]+$/ },
  { step: /^remove \S+\.dynamic\.next$/, needs: / zoo\.cfg$/ },
  { step: /^start/, needs: /Epoch$/ },
  { step: /^start with/, needs: /[/ ]((log|snapshot)\.\w+(\.gz|\.snappy)?|rewriting|initialize)$/ },
];
/** The note of a member that keeps its role covers only its small files, so its snapshots and purges go on. */
const ORDER_IN_ROLE: readonly Rule[] = ORDER.filter(({ step, needs }) =>
  [step, needs].every((one) => one !== LEAVES_HISTORY && one !== PUBLISHES_SNAPSHOT),
);

export function writeOrder(ensemble: () => Ensemble, disks: DiskTruth, report: ReportViolation): Observer {
  const check = (host: string, step: string, target = ""): void => {
    const missing = missingBefore(step, target, host, ensemble().host(host).disk, disks);
    if (missing !== undefined) report("F5", finding`${{ server: host }} does "${step}" before ${missing} is durable`);
  };
  return {
    onRecovered: (host, zxid) => check(host, zxid < 0 ? "start" : "start with a history"),
    onDiskOp(host, { verb, name, otherName, bytes }, { kind }) {
      const isEntry = bytes !== undefined && bytes.length > FILE_HEADER_BYTES && name.startsWith("log/");
      if (kind !== "failed" && !isEntry && CHANGES.has(verb)) check(host, `${verb} ${name}`, otherName);
    },
  };
}

function missingBefore(step: string, target: string, host: string, disk: Disk, disks: DiskTruth): string | undefined {
  if (disk.skipsSyncs) return undefined;
  if (WRITES_IN_PLACE.test(step)) return "a temporary file with the new content";
  if (target !== "" && step.endsWith(".tmp") && disk.file(target)?.isSynced === false) return "its content";
  if (!disks.mayBeDamaged(host)) {
    if (OPENS_LOG.test(step) && disks.hasUnsyncedTxns(host)) return "the previous log";
    // After a removal the mark comes first, so that a start reports the loss.
    const isAhead = step.includes("/reached.") && disks.removals.suspended.has(host);
    if (/^append \S+\/(newestLog|reached)\./.test(step) && !isAhead && !disks.holds(host, zxidIn(step)))
      return "that txn";
  }
  const note = disks.textOf(host, REWRITE_NOTE);
  const order = disks.removals.paused.has(host) ? ORDER_IN_ROLE : ORDER;
  const rules = order.filter((rule) => rule.step.test(step) && (rule.note?.test(note) ?? true));
  // A purge leaves no gap behind a snapshot or between two logs.
  const isPurge = (one: string): boolean =>
    LEAVES_HISTORY.test(one) && one.startsWith("remove") && zxidIn(one) <= disks.snapshotOf(host);
  const purgesLog = note === "" && step.includes("/log.") && isPurge(step);
  // The note of a suspended server covers no removal, and a purge cannot sync a directory that is gone.
  const isEarlierPurge = (one: string): boolean =>
    step === `remove ${REWRITE_NOTE}` && disks.removals.suspended.has(host) && isPurge(one);
  const change = (purgesLog || rules.length > 0 ? disk.unsyncedNames() : []).find(
    (one) =>
      (rules.some(({ needs }) => needs.test(one)) && !isEarlierPurge(one)) ||
      (purgesLog && isPurge(one) && !one.endsWith(step.slice(step.indexOf("/")))),
  );
  return change && `"${change}"`;
}

function zxidIn(step: string): number {
  return Number.parseInt(step.slice(step.indexOf(".") + 1), 16);
}
