/**
 * The phase `aftermath`: an unusual event leaves nothing behind that harms a correct client (invariant L9). During the
 * faults a lost connection proves nothing, and a restart wipes what an event has left. So the clients now repeat their
 * `misbehave` steps at healthy servers, and everything that follows must succeed.
 */
import type { Millis } from "../../../core/actor.ts";
import type { ServerConfig } from "../../../core/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import type { Threshold } from "../../../core/limits.ts";
import { DISK_RETRY_INTERVAL } from "../../../core/limits.ts";
import type { Monitor } from "../../../core/server/monitoring/monitor.ts";
import type { Finding } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";
import { clientAddressOf } from "../../ensemble/ensemble.ts";
import { isTooSlowForAftermath, slownessOf } from "../../scenario/bounds.ts";
import type { Misbehaviour } from "../../workload/misbehaviours.ts";
import { MISBEHAVIOURS, visit } from "../../workload/misbehaviours.ts";
import { Script } from "../../workload/program.ts";
import type { Outcome } from "../../workload/side-connections.ts";
import type { Server } from "../checks/servers.ts";
import type { Run } from "../run.ts";
import { SKIPPED } from "./skipped.ts";

const PATIENCE: Millis = 1000;
/** Long enough for a server to learn that a connection has closed. */
const SETTLING: Millis = 6;
const REPEATS_PER_CLIENT = 3;
const VISITS_MAX = 4;
/** The sizes of the requests of a visit. */
const READ_BYTES = 21;
const WRITE_BYTES_MIN = 28;
const WRITE_BYTES_MAX = 2000;
/** At these a server closes the connection of a correct client too. */
const SLOW_READER: readonly Threshold[] = ["backlogMaxBytes", "replyQueueMaxBytes"];

/** `serveAll`: every client writes and reads, and a request without a reply is reported. */
export function checkAftermath(run: Run, serveAll: () => void): void {
  const { scenario, clients, ensemble } = run;
  if (isTooSlowForAftermath(scenario)) return void run.skippedPhases.push(SKIPPED.tooSlow);
  // An epoch that runs out of zxids ends every connection.
  if (scenario.ensemble.initialCounter) return void run.skippedPhases.push(SKIPPED.zxidsRunOut);
  awaitSecretPasswords(run);
  for (const [i, { steps }] of scenario.clients.entries()) {
    const repeated = steps.filter((step) => step.op === "misbehave").slice(-REPEATS_PER_CLIENT);
    for (const { how, variant = 0 } of repeated) {
      const { server } = clients[i]!;
      const record = run.history.misbehaves(`client${i + 1}`, how, server);
      const outcomes = runBeside(run, i, server, [MISBEHAVIOURS[how]], variant);
      if (outcomes.includes("done")) record.doneAt.push(run.history.now);
      record.cutShort = outcomes.filter((outcome) => outcome !== "done").length;
      if (outcomes.includes("silent"))
        run.report("L9", finding`${mention(i, server, MISBEHAVIOURS[how])}, and the wait times out`);
    }
    if (repeated.length > 0) visitServer(run, i, clients[i]!.server);
  }
  const leader = scenario.ensemble.leaderServes === false ? ensemble.leader() : undefined;
  for (const [k, server] of run.listed.entries()) if (server !== leader) visitServer(run, k % clients.length, server);
  serveAll();
  for (const [i, client] of clients.entries()) {
    client.setProgram(new Script([{ at: 0, op: "reconnect", to: client.server }]));
    ensemble.host(`client${i + 1}`).run((cx) => client.wake(cx));
  }
  serveAll();
}

/** A server that a fault has kept from storing its first key closes every connection once it has done so. */
function awaitSecretPasswords(run: Run): void {
  const lacksKey = ({ passwords }: Server): boolean =>
    [...(passwords.state?.obstacles.values() ?? [])].includes("disk");
  const isDue = (): boolean => run.listed.some((name) => lacksKey(run.processes.get(name)!));
  if (!isDue()) return;
  run.runUntil(DISK_RETRY_INTERVAL + patienceOf(run), () => !isDue());
  run.runUntil(SETTLING, () => false);
  run.runUntil(run.recoveryLimit, () => run.isServed());
}

/** The client's address gets all the connections that the limits leave it, and may send the largest request. */
function visitServer(run: Run, client: number, server: string): void {
  const { config } = run.scenario;
  const { network } = run.world;
  const address = clientAddressOf(server);
  // A reconfiguration may have moved the port.
  if (network.portAt(address) === undefined) return;
  run.runUntil(SETTLING, () => false);
  const settings = { ...DEFAULT_SERVER_CONFIG, ...config };
  // The large requests of a closed connection count towards their limit until they are applied.
  const hasRoom = (): boolean => settings.largeRequestThreshold < 0 || requestsInProcess(run, server) === 0;
  if (!hasRoom()) run.runUntil(patienceOf(run), hasRoom);
  const { maxClientCnxns, maxCnxns } = settings;
  const accepted = [...network.standing()].filter(({ host, port }) => host.name === server && port === "client");
  // A half-open connection no longer tells whose it is.
  const own = accepted.filter(({ peer }) => peer === undefined || peer.host.name === `client${client + 1}`);
  const room = Math.min(
    maxClientCnxns > 0 ? maxClientCnxns - own.length : Infinity,
    maxCnxns > 0 ? maxCnxns - accepted.length : Infinity,
  );
  const rows = visitsWithin(settings, room > VISITS_MAX ? 1 : room);
  const throttled = run.crossings.timesOf("connectionThrottle");
  const failed = runBeside(run, client, server, rows, 0).filter((outcome) => outcome !== "done").length;
  if (failed <= run.crossings.timesOf("connectionThrottle") - throttled) return;
  const served = `${failed} of its ${rows.length} new connections`;
  run.report("L9", finding`${mention(client, server, rows[0]!)}, within all limits, but ${served} are not served`);
}

function requestsInProcess({ ensemble }: Run, server: string): number {
  const actor = ensemble.host(server).actor as { readonly monitor?: Monitor } | undefined;
  return actor?.monitor?.status().stats.inProcess ?? 0;
}

/** Up to `wanted` visits, whose requests may all be in process at once. The first write is as large as that allows. */
function visitsWithin(config: ServerConfig, wanted: number): Misbehaviour[] {
  const { juteMaxBuffer, largeRequestThreshold, largeRequestMaxBytes } = config;
  const counted = (size: number): number => (largeRequestThreshold >= 0 && size > largeRequestThreshold ? size : 0);
  const perVisit = counted(WRITE_BYTES_MIN) + counted(READ_BYTES);
  const length = Math.min(wanted, Math.floor(largeRequestMaxBytes / perVisit));
  const otherRequests = length * perVisit - counted(WRITE_BYTES_MIN);
  const size = Math.min(juteMaxBuffer, largeRequestMaxBytes - otherRequests);
  return Array.from({ length }, (_, k) => visit(k === 0 && size <= WRITE_BYTES_MAX ? size : WRITE_BYTES_MIN));
}

/** Opens the rows' connections at once and waits for their end. No other connection may end meanwhile. */
function runBeside(
  run: Run,
  client: number,
  server: string,
  rows: readonly Misbehaviour[],
  variant: number,
): Outcome[] {
  const { clients, history, crossings } = run;
  if (rows.length === 0) return [];
  const side = clients[client]!.side!;
  const outcomes: Outcome[] = [];
  const excuses = (): string => SLOW_READER.map((name) => crossings.timesOf(name)).join();
  run.runUntil(patienceOf(run), () => clients.every(({ settled }) => settled));
  const [connections, excused] = [history.connections.length, excuses()];
  // A server closes a silent session's connection anyway, so a refusal must come before that.
  const isRefusal = rows[0]!.endsWith === "refusal" && slownessOf(run.scenario) === 0;
  const patience = isRefusal ? Math.min(PATIENCE, clients[client]!.timeout - 1) : patienceOf(run);
  const host = run.ensemble.host(`client${client + 1}`);
  host.run((cx) => rows.forEach((row) => side.open(cx, row, server, variant, patience, (one) => outcomes.push(one))));
  run.runUntil(2 * patienceOf(run), () => outcomes.length > 0 && side.isIdle);
  const lost = clients.findIndex(({ settled }) => !settled);
  const victim = history.connections[connections]?.client ?? (lost < 0 ? undefined : `client${lost + 1}`);
  if (victim !== undefined && excuses() === excused)
    run.report("L9", finding`${{ host: victim }} loses its connection while ${mention(client, server, rows[0]!)}`);
  return outcomes;
}

/** The time for a connection to open a session, make its requests and close the session. */
function patienceOf({ scenario }: Run): Millis {
  return PATIENCE + 10 * slownessOf(scenario);
}

function mention(client: number, server: string, { does }: Misbehaviour): Finding {
  return finding`${{ host: `client${client + 1}` }} ${does} at ${{ server }}`;
}
