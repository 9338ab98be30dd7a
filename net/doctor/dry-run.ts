/**
 * Runs a server's real recovery on its data directory, with every write discarded. The server reports its log lines and
 * the end of recovery through the callbacks in `facts`, which turn them into findings.
 */
import type { Facts } from "../../core/actor.ts";
import { NO_FACTS } from "../../core/actor.ts";
import { cite } from "../../core/base/manual.ts";
import { Peer } from "../../core/server/peer/peer.ts";
import { StandaloneServer } from "../../core/server/standalone.ts";
import { StorageError } from "../../core/storage/disk/disk-runner.ts";
import type { ServeConfig } from "../config/file.ts";
import { Findings } from "../config/findings.ts";
import { confirmed } from "../data/live-files.ts";
import { runReadOnly, startConfig } from "../data/read-only-host.ts";
import { EMPTY_DATABASE, MEMBER_WITHOUT_DATABASE } from "../directories/no-data.ts";
import { isLocked } from "../system/directories.ts";

const LEAVE_RUNNING =
  ". But a server is running on this directory, and its memory may have the only copy of the data. Before you stop " +
  `it, run "vivarium status", and read ${cite("removedFiles")}. If it has started without a disk, see ${cite("unmountedDisk")} instead`;

export function dryRunRecovery(config: ServeConfig, findings: Findings): void {
  try {
    const run = confirmed(
      () => recoverOnce(config),
      (each) => each.messages("error")[0],
    );
    for (const { severity, message } of run.all) findings.add(severity, message);
  } catch (error) {
    if (!(error instanceof StorageError)) throw error;
    findings.add("error", `${config.where("dataDir")}: ${error.message}`);
  }
}

function recoverOnce(config: ServeConfig): Findings {
  const findings = new Findings();
  const where = config.where("dataDir");
  let finished = false;
  const fail = (reason: string): void => {
    finished = true;
    findings.add("error", `${where}: ${reason}${isLocked(config.dataDir) ? LEAVE_RUNNING : ""}`);
  };
  const facts: Facts = {
    ...NO_FACTS,
    mark(mark, damage) {
      if (mark === "repairStarted") fail(`${damage}. The server would wait for a leader to repair it`);
    },
    log(level, message, fields = {}) {
      if (finished || level === "debug" || level === "info") return;
      const details = Object.entries(fields).map(([key, value]) => ` ${key}=${String(value)}`);
      findings.add("warning", `${where}: a start would log: ${message}${details.join("")}`);
    },
    recovered(zxid) {
      if (finished) return;
      finished = true;
      // A member without a database starts, and a leader can give it one.
      if (zxid < 0) findings.add("warning", `${where}: ${MEMBER_WITHOUT_DATABASE}`);
      else if (zxid === 0) findings.add("note", `${where}: ${EMPTY_DATABASE}`);
      else findings.add("note", `${where}: recovers to zxid 0x${zxid.toString(16)}`);
    },
  };
  const server = startConfig(config);
  const actor = config.ensemble === undefined ? new StandaloneServer(server, 0) : new Peer(server, 0);
  runReadOnly(config, actor, { facts, halt: (_code, reason) => fail(reason), isFinished: () => finished });
  return findings;
}
