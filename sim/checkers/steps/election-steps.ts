/**
 * Takes the specification's action for each message on an election port, and checks its other fields. A vote counts
 * only for the process that it was sent to, and until that process votes in a later round. A notification may be old if
 * it is the first on its connection, or leaves in the event in which its sender's role changes. It is then not compared
 * with the sender's present state.
 */
import { ASKER } from "../../../core/protocol/admission-messages.ts";
import type { Notification } from "../../../core/protocol/election-messages.ts";
import { PeerState } from "../../../core/protocol/election-messages.ts";
import type { Micros } from "../../base/time.ts";
import { announce, vote } from "../../spec/election.ts";
import { isCommitted } from "../../spec/histories.ts";
import type { Server } from "../../spec/state.ts";
import { formatNotification } from "../../wire/packet-log.ts";
import { ElectionDecoder } from "../../wire/peer-decoders.ts";
import type { ZabSteps } from "./zab-steps.ts";
import { formatServer } from "./zab-steps.ts";
import type { HostAction } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

/** The decoder of what `server` sends `to` on one connection. */
export function electionSteps(steps: ZabSteps, server: Server, to: Server, hasDialled: boolean): ElectionDecoder {
  const { name } = server;
  let firstAt: Micros | undefined;
  let isQuestion = false;
  return new ElectionDecoder(
    {
      greeting(sent) {
        const id = sent === "malformed" || sent.id === "anonymous" ? undefined : sent.id;
        isQuestion = id !== undefined && id >= ASKER;
        const isOwn = id !== undefined && steps.nameOf(id % ASKER, name) === name;
        if (!isOwn) steps.wrongField(name, finding`greets ${{ host: to.name }}`, "a greeting has its sender's id");
      },
      notification(n) {
        if (n === undefined)
          return steps.wrongField(name, finding`notifies ${{ host: to.name }}`, "a notification can be read");
        if (isQuestion && n.leader >= 0)
          return steps.wrongField(name, finding`asks ${{ host: to.name }}`, "a question has no vote");
        if (isQuestion) return;
        const now = steps.setup.now();
        // A message waits for its connection, and leaves at the end of an event in which the role may have changed.
        const mayBeOld = now === (firstAt ??= now) || now === steps.changedAt.get(name);
        steps.enter(server);
        if (n.leader >= 0) takeStep(steps, server, to, n, mayBeOld);
        const rule = brokenRule(steps, server, n, mayBeOld);
        if (rule !== undefined)
          steps.wrongField(
            name,
            finding`tells ${{ host: to.name, action: sendOf(to, n) }} that it is ${{ zxid: n.zxid, as: formatNotification(n) }}`,
            rule,
          );
      },
    },
    hasDialled,
  );
}

function sendOf(to: Server, n: Notification): HostAction {
  return { kind: "send", to: to.name, packet: formatNotification(n) };
}

function takeStep(steps: ZabSteps, server: Server, to: Server, n: Notification, mayBeOld: boolean): void {
  const { state, zxid, round, peerEpoch } = n;
  const candidate = steps.nameOf(n.leader, server.name);
  if (state !== PeerState.looking) {
    const args = { server, to, candidate };
    if (mayBeOld && steps.pastLeaders.of(server.name).has(candidate)) return announce.effect!(args, steps.state);
    return steps.take(server.name, announce, args, () => [
      finding`names ${{ host: candidate, action: sendOf(to, n) }} as the leader of round ${round}`,
    ]);
  }
  if (zxid < 0) return;
  const args = { server, to, candidate, round, currentEpoch: peerEpoch, history: steps.historyOf(zxid), zxid };
  if (mayBeOld && (!server.isLooking || round < server.round || round < (steps.lastRounds.get(server.name) ?? 0)))
    return vote.effect!({ ...args, server: { ...server } }, steps.state);
  steps.take(server.name, vote, args, () => [
    finding`votes in round ${round} for ${{ host: candidate, action: sendOf(to, n) }} with currentEpoch ${peerEpoch} and ${{ zxid }}`,
    formatServer(server),
  ]);
  steps.lastRounds.set(server.name, round);
}

function brokenRule(steps: ZabSteps, server: Server, n: Notification, mayBeOld: boolean): string | undefined {
  const { name, term, link } = server;
  const hasRole = n.state !== PeerState.looking;
  if (hasRole && (n.state === PeerState.leading) !== (steps.nameOf(n.leader, name) === name))
    return "a server is LEADING if and only if it names itself";
  if (!steps.hasOneHistory) return undefined;
  const config = steps.configIn(n.config ?? "");
  if (config === undefined || !isCommitted(steps.state, config)) return "a notification has a committed configuration";
  if (mayBeOld) return undefined;
  if (config !== server.config) return "a notification has its sender's active configuration";
  if (steps.serving.has(name) && n.peerEpoch !== (term ?? link!.term).epoch)
    return "a serving server names the epoch of its leader";
  if (n.report === undefined) return "a notification has its sender's report";
  const { acceptedEpoch, currentEpoch, standing } = n.report;
  if (acceptedEpoch > server.acceptedEpoch || currentEpoch > server.currentEpoch) return "a report has durable epochs";
  if (acceptedEpoch < (term?.epoch ?? link?.acceptedEpoch ?? 0)) return "a report forgets no promise";
  if (!server.isLooking || link?.isLogless === true || standing.lacksHistory) return undefined;
  const isTrue = !server.isDamaged && steps.historyOf(standing.lastZxid) === server.history;
  return isTrue ? undefined : "a looking server reports its own history, or that it lacks one";
}
