/** Gathers what the kit knows about the causes of a violation, for the list "Causes" and the run page. */
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import { hostsOf } from "../../sim/faults/table.ts";
import type { EventLog } from "../../sim/timeline/event-log.ts";
import { ERROR_EXITS } from "../../sim/timeline/event-log.ts";
import { hostsIn } from "../../sim/timeline/subjects-in-text.ts";
import type { UnsentCall } from "../../viewer/record/candidates.ts";
import type { Run } from "../../viewer/record/run.ts";
import { LIVENESS, lostIn, ONE_AT_A_TIME } from "../base/violation.ts";
import { EXPLAINED } from "../findings/hidden-errors.ts";
import { TEST } from "../process/simulated-process.ts";
import type { Runner } from "../world/runner.ts";
import { causesIn } from "./evidence.ts";
import { missedNodesIn } from "./missed-nodes.ts";
import { missedWatchesAmong } from "./missed-watches.ts";
import type { Strike } from "./nearby-requests.ts";
import { candidatesIn } from "./nearby-requests.ts";
import { fatalErrorOf } from "./thrown-errors.ts";

export function knownCausesOf(runner: Runner, eventLog: EventLog, unsent: readonly UnsentCall[]): Run["causes"] {
  const { evidence, violation, clients } = runner;
  const { history } = eventLog;
  if (evidence === undefined || violation === undefined) return undefined;
  const { property } = violation;
  // These violations name their processes, whose last requests explain them.
  const namesProcesses =
    property === LIVENESS ||
    property === EXPLAINED ||
    property.startsWith(ONE_AT_A_TIME) ||
    clients.some((name) => property === `${name} fails`);
  const { reads, ran, at } = evidence;
  // The text of a hidden error lacks its process, which is the one that has just run.
  const named =
    property === EXPLAINED
      ? clients.filter((name) => ran.includes(name))
      : hostsIn(`${property} ${violation.what}`, clients);
  // A final check that reads only variables points at no process and no node.
  const hasNoClue = ran.length === 0 && reads.roots.size + reads.nodes.size === 0;
  const processes = namesProcesses ? named : hasNoClue ? clients : [];
  const faults = injectedFaults(runner, eventLog);
  const disconnected = lostIn(violation)?.process;
  // The body only checks what the processes have done.
  const suspects = namesProcesses ? named : ran.filter((name) => name !== TEST);
  const error = fatalErrorOf(runner, evidence);
  return (operations, changes) => ({
    ...causesIn(
      namesProcesses || disconnected ? { ...evidence, ran: [] } : evidence,
      operations,
      history.calls,
      disconnected,
    ),
    isComplete: !namesProcesses,
    processes: named,
    error,
    missed: missedWatchesAmong(missedNodesIn(history.connections, changes, at), {
      suspects,
      reads,
      calls: history.calls,
      operations,
    }),
    candidates: candidatesIn({ history, operations, unsent, faults, processes, at }),
  });
}

/** Without the crashes that stand for a process's own exit, and those of the final checks. */
function injectedFaults({ exits, healedAt }: Runner, eventLog: EventLog): Strike[] {
  return eventLog
    .events()
    .filter((event) => event.kind === "fault")
    .filter(({ fault, scheduled }) => fault.kind !== "heal" && !ERROR_EXITS.has(scheduled) && !exits.has(scheduled))
    .filter(({ at }) => at < healedAt * MICROS_PER_MILLI)
    .map(({ at, fault }) => ({ at, hosts: hostsOf({ when: { at }, fault }) }));
}
