/**
 * Phases without faults, in which sessions must expire on time (invariant E2), files are purged, no server leaves its
 * role (L5), and every voter records which voters have joined (R4).
 */
import type { Millis } from "../../../core/actor.ts";
import { DISK_RETRY_INTERVAL } from "../../../core/limits.ts";
import { joinedOn } from "../../checkers/waivers/wipes.ts";
import { expiryLimitOf, idleTimeOf, safeSilenceOf, slownessOf } from "../../scenario/bounds.ts";
import type { Run } from "../run.ts";
import { checkAftermath } from "./aftermath.ts";
import { serveAgain } from "./service.ts";
import { finding } from "../../base/finding.ts";

const IDLE_UNTIL: Millis = 30_000;

/** No server or link fails in this phase, so no server may leave its role, unless an epoch runs out of zxids. */
export function stayHealthy(run: Run): void {
  // Without the `service` phase, which waits for a fault's aftereffects, one may still occur.
  if (!run.has("service")) return;
  const [names, { roles }] = [run.listed, run.ensemble];
  const before = names.map((name) => roles.of(name));
  const healthySince = run.world.now;
  if (!run.isOver && run.has("aftermath")) checkAftermath(run, () => serveAgain(run));
  if (!run.isOver) run.probes.runClients(run.ensemble, names);
  const expired = run.clients.map((client) => client.expired);
  if (run.has("expiry")) expireSession(run);
  else if (run.has("idle")) stayIdle(run);
  checkSessionsKept(run, expired);
  run.checkIdle(healthySince);
  checkJoined(run);
  const moved = names.find((name, i) => roles.of(name) !== before[i]);
  if (moved !== undefined && !run.scenario.ensemble.initialCounter)
    run.report("L5", finding`${{ server: moved }} left its role although nothing failed`);
}

function checkJoined(run: Run): void {
  const { voters } = run.ensemble;
  if (run.scenario.config.reconfigEnabled === true) return;
  for (const name of voters) {
    const findMissing = (): string | undefined => {
      const joined = joinedOn(run.ensemble.host(name).disk);
      return voters.find((voter) => !joined.includes(voter));
    };
    // A write that failed before the faults healed is retried.
    run.runUntil(2 * DISK_RETRY_INTERVAL + 4 * slownessOf(run.scenario), () => findMissing() === undefined);
    const missing = findMissing();
    if (missing !== undefined)
      run.report("R4", finding`${{ server: name }} has not recorded that ${{ host: missing }} has joined`);
  }
}

/** Crashes the first client, and pauses the others for over half their timeout. Only the first session may expire. */
function expireSession(run: Run): void {
  const [dying, ...others] = run.clients;
  if (run.isOver || dying === undefined) return;
  const { session } = dying;
  run.ensemble.crash("client1");
  // A client that resumes may change servers, which ends a local session (limit: local-session).
  const isKept = run.scenario.ensemble.localSessionsEnabled !== true;
  others.forEach((client, i) => {
    if (!isKept) return;
    const lasts = Math.min(safeSilenceOf(run.scenario, client.timeout), client.pauseMax);
    run.ensemble.strike({ kind: "pause", host: `client${i + 2}`, lasts });
  });
  expectEnd(run, (one) => one === session, expiryLimitOf(run.scenario, 0));
  if (run.has("idle")) stayIdle(run);
  // Sessions that clients abandoned earlier expire too.
  const longest = Math.max(...run.clients.map((_, i) => expiryLimitOf(run.scenario, i)));
  expectEnd(run, (one) => others.every((client) => client.session !== one), longest);
}

function stayIdle(run: Run): void {
  run.runTo(Math.max(IDLE_UNTIL, run.now + idleTimeOf(run.scenario)));
}

/** `expired`: how many sessions each client had lost before. */
function checkSessionsKept(run: Run, expired: readonly number[]): void {
  run.clients.forEach((client, i) => {
    if (client.expired > expired[i]!)
      run.report("E2", finding`${{ host: `client${i + 1}` }} lost a session that it kept alive`);
  });
}

/** Sessions that no client keeps alive end within `bound`. */
function expectEnd(run: Run, isDead: (session: bigint) => boolean, bound: Millis): void {
  // Only the leader is checked here. The final check compares the other servers with it.
  let left = finding`a session`;
  const isOver = (): boolean => {
    const leader = run.ensemble.leader();
    const database = leader === undefined ? undefined : run.databaseOf(leader);
    if (database === undefined) return false;
    const found = Array.from(database.sessions.committed(), ([session]) => session).find(isDead);
    if (found !== undefined) left = finding`session ${{ session: found }}`;
    return found === undefined;
  };
  // A new leader gives every session its whole timeout again (limit: late-expiry). Servers that elect without end fail
  // after 100 leaders.
  for (let epoch = -1, leaders = 0; leaders < 100 && epoch < run.checkers.epochs.newest && !isOver(); leaders++) {
    epoch = run.checkers.epochs.newest;
    run.runUntil(bound, isOver);
  }
  run.expect("E2", finding`${left} of a dead client does not expire in time`, 0, isOver);
}
