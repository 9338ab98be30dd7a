/**
 * The steps of an operator's procedure that wait for the servers. They check that acknowledged writes are kept
 * (`keeps`), and that the procedure does not get stuck (invariant H5). "The command" is `vivarium data accept-loss`.
 */
import { Prng } from "../../../core/base/prng.ts";
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import {
  ACCEPT_LOSS_ANSWER,
  ACCEPT_LOSS_REQUEST,
  EMPTY_COPY,
  LOSS_REFUSED,
  lossRequest,
  parseCopy,
} from "../../../core/server/loss-request.ts";
import type { ServerStatus } from "../../../core/server/monitoring/monitor.ts";
import type { Waiting } from "../../../core/server/data-loss/wait-messages.ts";
import { ANOTHER_DATA_DIR, GO_ON_FROM, MAY_BE_AHEAD } from "../../../core/server/data-loss/wait-messages.ts";
import { WAITS } from "../../../core/server/data-loss/waits.ts";
import type { Peer } from "../../../core/server/peer/peer.ts";
import { NO_NODE } from "../../../core/tree/data-tree.ts";
import { REWRITE_NOTE } from "../../../core/storage/disk/files.ts";
import { majorityOf } from "../../ensemble/electorate.ts";
import { nameOf } from "../../base/names.ts";
import type { ProcedureRun } from "./procedure-run.ts";
import type { ProcedureStep } from "../../scenario/procedure.ts";
import type { Mention } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";
import type { ReportUnmet } from "./unmet-step.ts";

type AwaitLeader = ProcedureStep & { readonly op: "awaitLeader" };

const COMMAND = /vivarium data accept-loss \S+ (?:--empty|--copy ([\w:]+))/;
const UNHEARD = new RegExp(`(\\d[\\d, ]*), ${MAY_BE_AHEAD}`);
/** How long the operator gives a command before reading the status again. */
const PATIENCE = 1500;

const isChoice = (reason: string): boolean => reason.includes(`${GO_ON_FROM} the data of`);

/** The command that the operator takes from what `server` says, if any. `best` are the writes of the copy to keep. */
function commandIn(
  { kind, reason, command }: Waiting,
  run: ProcedureRun,
  step: AwaitLeader,
  server: string,
  best: readonly string[],
): string | undefined {
  const { servers, acceptLoss, keeps } = step;
  if (kind === "ensemble") {
    // The reason offers the older data first, but either side of one ensemble may be the fork.
    const offers = reason.split(GO_ON_FROM).slice(1);
    const last = best.findLast((write) => run.histories.acknowledged.has(write));
    const hasBest = (offer: string): boolean => {
      const tree = (run.processes.get(holderOf(run, server, offer)) as Peer | undefined)?.database?.tree;
      return last !== undefined && tree !== undefined && tree.find(last) !== NO_NODE;
    };
    const offer = keeps === "oldest" ? (offers.find(hasBest) ?? offers[0]!) : offers.at(-1)!;
    return run.hasTwoEnsembles ? COMMAND.exec(offer)?.[0] : undefined;
  }
  if (acceptLoss !== true || !servers.every((server) => waitingOf(run, server) !== undefined)) return undefined;
  // The operator follows the advice to let a server be heard first, if it is one of those that run.
  const unheard = UNHEARD.exec(reason)?.[1]!.split(", ") ?? [];
  if (unheard.some((id) => servers.includes(nameOf(Number(id))))) return undefined;
  // Beside a seeded member the reason offers its data first, and then the others'. Half of the seeds take the second
  // offer. The run's generator would give another answer at every poll.
  if (isChoice(reason) && keeps === undefined && new Prng(run.scenario.seed).fork("side").chance(1, 2))
    return COMMAND.exec(reason.split(GO_ON_FROM).at(-1)!)?.[0];
  const offer = (COMMAND.exec(command) ?? COMMAND.exec(reason))?.[0];
  return offer?.includes(ANOTHER_DATA_DIR) === true ? undefined : offer;
}

/** The server whose data `reason` offers to go on from with `command`. */
function offeredBy(run: ProcedureRun, server: string, reason: string, command: string): string {
  const offer = reason.split(GO_ON_FROM).find((one) => COMMAND.exec(one)?.[0] === command)!;
  return holderOf(run, server, offer);
}

function holderOf(run: ProcedureRun, server: string, offer: string): string {
  return run.deployment.nameOf(Number(/\d+/.exec(offer)![0]), server);
}

function runCommand(run: ProcedureRun, server: string, command: string, reason: string): void {
  const host = run.world.host(server);
  const name = COMMAND.exec(command)![1];
  const flag = name === undefined ? "--empty" : `--copy ${name}`;
  run.logAction(`runs "vivarium data accept-loss ${flag}" on ${server}, which waits: ${reason}`);
  run.marks.mark("loss accepted");
  const wall = Math.floor(host.clock.wall(run.world.now));
  host.disk.put(ACCEPT_LOSS_REQUEST, encodeUtf8(lossRequest(wall, name === undefined ? EMPTY_COPY : parseCopy(name))));
}

function hasRefused(run: ProcedureRun, server: string): boolean {
  const answer = run.world.host(server).disk.file(ACCEPT_LOSS_ANSWER)?.read(0, LOSS_REFUSED.length);
  return answer !== undefined && String.fromCharCode(...answer) === LOSS_REFUSED;
}

/** The command may be out of date by now. */
export function repeatCommand(run: ProcedureRun, server: string): void {
  const told = run.told.get(server);
  if (told !== undefined && COMMAND.test(told.command)) runCommand(run, server, told.command, told.reason);
}

export function awaitLeader(run: ProcedureRun, step: AwaitLeader, reportUnmet: ReportUnmet): void {
  const { deployment, histories } = run;
  const { servers, keeps } = step;
  let best = keeps === "best" || keeps === "oldest" ? histories.bestCopy(servers, keeps === "oldest") : [];
  let chosen: readonly string[] | undefined;
  const withLeader = servers.length > 1 || keeps !== undefined;
  const isSettled = (): boolean => deployment.settledTrees(servers, withLeader) !== undefined;
  // A fault may undo a command, so the operator repeats it once when all faults have healed. A member that had not
  // joined the others when two ensembles were chosen between needs a command of its own.
  const commands = { loss: 0, ensemble: 0, duringFaults: false, last: -Infinity };
  // A command that its server refuses was out of date, and has changed nothing.
  const refusals = (): number => Math.min(1, servers.filter((server) => hasRefused(run, server)).length);
  const spareChoices = (): number => (run.choice.isForgotten ? 1 : refusals());
  const mayRun = (kind: Waiting["kind"]): boolean =>
    run.now >= commands.last + PATIENCE &&
    (!commands.duringFaults || run.isHealed) &&
    (kind === "ensemble" ? commands.ensemble < (servers.length >> 1) + spareChoices() : commands.loss <= refusals());
  const asking = (): (readonly [string, Waiting, string])[] =>
    servers.flatMap((server) => {
      const waiting = waitingOf(run, server);
      // A choice of sides that a fault has interrupted leaves a wait for lost data.
      const acceptLoss = step.acceptLoss === true || commands.duringFaults;
      const command =
        waiting && mayRun(waiting.kind) ? commandIn(waiting, run, { ...step, acceptLoss }, server, best) : undefined;
      return command === undefined ? [] : [[server, waiting!, command]];
    });
  while (run.waitFor(() => isSettled() || asking().length > 0) && !isSettled()) {
    const candidates = asking();
    const [server, { kind, reason }, command] = candidates[run.world.fork("accept-loss").below(candidates.length)]!;
    for (const each of servers) run.readDisk(each);
    if (isChoice(reason)) chosen = histories.bestCopy([offeredBy(run, server, reason, command)]);
    if (keeps !== "oldest" && chosen === undefined) best = histories.bestCopy(servers);
    if (run.isHealed || run.scenario.faults.length === 0) commands[kind === "ensemble" ? kind : "loss"]++;
    else commands.duringFaults = true;
    commands.last = run.now;
    if (kind === "ensemble") run.choice.onCommand(server);
    runCommand(run, server, command, reason);
  }
  const trees = deployment.settledTrees(servers, withLeader);
  if (trees === undefined) {
    const when = commands.last < 0 ? "" : " after the command";
    return reportUnmet(finding`no leader results${when}: ${formatStates(run, servers)}`);
  }
  histories.checkEqual(trees);
  const first = servers[0]!;
  const all = [...histories.acknowledged].flatMap(([write, server]) =>
    keeps === "all" && deployment.isClone(server) === deployment.isClone(first) ? [write] : [],
  );
  histories.checkServed(trees.get(first)!, [...best, ...(chosen ?? []), ...all], first);
  for (const [server, tree] of trees) histories.checkKept(server, tree);
}

/**
 * An emptied server must also have recorded its loss, or it would form a new ensemble with the next emptied one.
 * `keepsAll` checks for that outcome itself.
 */
export function awaitReason(
  run: ProcedureRun,
  servers: readonly string[],
  keepsAll: boolean,
  reportUnmet: ReportUnmet,
): void {
  const hasNoted = (server: string): boolean =>
    keepsAll ||
    !run.emptied.has(server) ||
    waitingOf(run, server)?.kind === "ensemble" ||
    run.world.host(server).disk.file(REWRITE_NOTE) !== undefined;
  const hasMissedQuorum = missedQuorumOf(run, servers);
  const doAllWait = run.waitFor(
    () => hasMissedQuorum() || servers.every((server) => Boolean(waitingOf(run, server)?.reason) && hasNoted(server)),
  );
  for (const server of keepsAll ? servers : []) {
    const tree = run.deployment.statusOf(server)?.state?.tree;
    if (tree !== undefined) run.histories.checkServed(tree, run.histories.acknowledged.keys(), server);
  }
  if (!doAllWait) {
    const hosts = servers.filter((server) => !hasNoted(server));
    const unrecorded = hosts.length === 0 ? "" : finding`; no loss is recorded on ${{ hosts }}`;
    return reportUnmet(finding`not every server waits and states a reason: ${formatStates(run, servers)}${unrecorded}`);
  }
  for (const server of servers) {
    const waiting = waitingOf(run, server);
    if (waiting === undefined) run.told.delete(server);
    else run.told.set(server, waiting);
    if (waiting?.kind === "ensemble" && run.seeded.has(server)) run.marks.onForeignVolumeWaits();
  }
}

/**
 * A member returns to others of its own ensemble, which have served in an earlier epoch than its own. The condition holds
 * once it serves, if a fault has struck their quorum before they had told it that they serve.
 */
function missedQuorumOf(run: ProcedureRun, servers: readonly string[]): () => boolean {
  const server = servers[0]!;
  const others = [...run.deployment.started].filter((one) => one !== server);
  const firstWriteOf = (one: string): string | undefined => run.histories.bestCopy([one])[0];
  const first = firstWriteOf(server);
  const isOneEnsemble = first !== undefined && others.every((one) => firstWriteOf(one) === first);
  const epoch = run.checkers.truth.epochOf(server, "currentEpoch");
  const isAhead = epoch > run.lastEpoch;
  if (servers.length > 1 || !run.hasTwoEnsembles || !isOneEnsemble || !isAhead) return () => false;
  const voters = majorityOf([server, ...others]);
  return () => {
    const wasTold = voters.isQuorum(run.servingReports.knownTo(server));
    const isServing = run.deployment.ensemble.roles.of(server).epoch > 0;
    return isServing && !wasTold && run.servingQuorums.wasStruckBelow(epoch);
  };
}

/** Only a wait for other members or for the operator. Every member that does not serve has some reason. */
function waitingOf(run: ProcedureRun, server: string): ServerStatus["waiting"] {
  const waiting = run.deployment.statusOf(server)?.waiting;
  return waiting !== undefined && waiting.name in WAITS ? waiting : undefined;
}

function formatStates(run: ProcedureRun, servers: readonly string[]): Mention {
  const stateOf = (server: string): string => {
    const status = run.deployment.statusOf(server);
    if (status === undefined) return "is down";
    if (status.state !== undefined) return `serves as ${status.mode}`;
    const kind = waitingOf(run, server)?.kind;
    return kind === undefined ? `states no reason but "${status.waiting?.name ?? "loading"}"` : `waits for ${kind}`;
  };
  return { hosts: servers, as: servers.map((server) => `${server} ${stateOf(server)}`).join(", ") };
}
