/**
 * The steps of an operator's procedure that wait for the servers. They check that acknowledged writes are kept
 * (`keeps`), and that the procedure does not get stuck (invariant H5). "The command" is `vivarium data accept-loss`.
 */
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import { ACCEPT_LOSS_REQUEST } from "../../../core/server/loss-request.ts";
import type { ServerStatus } from "../../../core/server/monitoring/monitor.ts";
import type { Waiting } from "../../../core/server/waiting.ts";
import { ANOTHER_DATA_DIR } from "../../../core/server/waiting.ts";
import { REWRITE_NOTE } from "../../../core/storage/files.ts";
import { nameOf } from "../../base/names.ts";
import type { ProcedureRun } from "./procedure-run.ts";
import type { ProcedureStep } from "../../scenario/procedure.ts";

/** The operator follows the advice to let a server be heard first, if it is one of those that run. */
function asksForCommand({ kind, reason, command }: Waiting, running: readonly string[]): boolean {
  const unheard = /no answer from servers? ([\d, ]+), which may have later writes/.exec(reason)?.[1]!.split(", ") ?? [];
  if (unheard.some((id) => running.includes(nameOf(Number(id))))) return false;
  return (kind === "data" || kind === "config") && !command.endsWith(ANOTHER_DATA_DIR);
}

export function awaitLeader(run: ProcedureRun, step: ProcedureStep & { readonly op: "awaitLeader" }): void {
  const { deployment, histories } = run;
  const { servers, acceptLoss = false, keeps } = step;
  let best = keeps === "best" ? histories.bestCopy(servers) : [];
  const withLeader = servers.length > 1 || keeps !== undefined;
  const isSettled = (): boolean => deployment.settledTrees(servers, withLeader) !== undefined;
  // A fault may undo the command, so the operator repeats it once when all faults have healed.
  let acceptedAt: "never" | "during faults" | "after faults" = "never";
  const mayAccept = (): boolean => acceptedAt === "never" || (acceptedAt === "during faults" && run.isHealed);
  const asking = (): string[] =>
    acceptLoss && mayAccept() && servers.every((server) => waitingOf(run, server) !== undefined)
      ? servers.filter((server) => asksForCommand(waitingOf(run, server)!, servers))
      : [];
  while (run.waitFor(() => isSettled() || asking().length > 0) && !isSettled()) {
    const candidates = asking();
    const host = run.world.host(candidates[run.world.fork("accept-loss").below(candidates.length)]!);
    for (const server of servers) run.readDisk(server);
    best = histories.bestCopy(servers);
    acceptedAt = run.isHealed || run.scenario.faults.length === 0 ? "after faults" : "during faults";
    run.logAction(
      `runs "vivarium data accept-loss" on ${host.name}, which waits: ${waitingOf(run, host.name)!.reason}`,
    );
    run.marks.mark("loss accepted");
    host.disk.put(ACCEPT_LOSS_REQUEST, encodeUtf8(`${Math.floor(host.clock.wall(run.world.now))}`));
  }
  const trees = deployment.settledTrees(servers, withLeader);
  if (trees === undefined) {
    const when = acceptedAt === "never" ? "" : " after the command";
    return run.report("H5", `no leader results${when}: ${formatStates(run, servers)}`);
  }
  histories.checkEqual(trees);
  const first = servers[0]!;
  const all = [...histories.acknowledged].flatMap(([write, server]) =>
    keeps === "all" && deployment.isClone(server) === deployment.isClone(first) ? [write] : [],
  );
  histories.checkServed(trees.get(first)!, [...best, ...all], first);
  // A killed server cannot know that its last txns were committed, and a restored directory looks like a lagging
  // member.
  for (const [server, tree] of trees)
    histories.checkKept(server, tree, run.killed.delete(server) && run.hasOldDirectories);
}

/** An emptied server must also have recorded its loss, or it would form a new ensemble with the next emptied one. */
export function awaitReason(run: ProcedureRun, servers: readonly string[]): void {
  const hasNoted = (server: string): boolean =>
    !run.emptied.has(server) || run.world.host(server).disk.file(REWRITE_NOTE) !== undefined;
  if (!run.waitFor(() => servers.every((server) => Boolean(waitingOf(run, server)?.reason) && hasNoted(server))))
    run.report("H5", `not every server waits and states a reason: ${formatStates(run, servers)}`);
}

function waitingOf(run: ProcedureRun, server: string): ServerStatus["waiting"] {
  return run.deployment.statusOf(server)?.waiting;
}

function formatStates(run: ProcedureRun, servers: readonly string[]): string {
  const stateOf = (server: string): string => {
    const status = run.deployment.statusOf(server);
    if (status === undefined) return "is down";
    if (status.state !== undefined) return `serves as ${status.mode}`;
    const kind = waitingOf(run, server)?.kind;
    return kind === undefined ? "states no reason" : `waits for ${kind}`;
  };
  return servers.map((server) => `${server} ${stateOf(server)}`).join(", ");
}
