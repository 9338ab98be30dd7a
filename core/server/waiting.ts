/** Explains why a member has no leader and which command helps, for the log, `vivarium status` and the web page. */
import { shellQuote } from "../base/printable.ts";
import { formatZxid } from "../base/zxid.ts";
import type { Notification } from "../protocol/election-messages.ts";
import { QuorumConfig } from "../quorum/config.ts";
import type { QuorumView } from "../quorum/view.ts";
import type { Copy } from "./voter-reports.ts";

export interface Waiting {
  /**
   * - `quorum`: too few voters are reachable;
   * - `config`: enough are for the active configuration, but not for a proposed one;
   * - `data`: too few of them have their data;
   * - `repair`: there is a leader, which this member may not follow yet.
   */
  readonly kind: "quorum" | "config" | "data" | "repair";
  readonly reason: string;
  readonly command: string;
}

export interface WaitFacts {
  readonly view: QuorumView;
  /** The state of the data on each reachable voter, including this server if it is a voter. */
  readonly copies: readonly Copy[];
  readonly hasLeader: boolean;
  readonly leader: Notification | undefined;
  readonly followed: number | undefined;
  readonly acceptedEpoch: number;
  /** This server has lost its epoch files, and has yet to hear the other voters' acceptedEpoch. */
  readonly lacksPromises: boolean;
  readonly dataDir: string;
}

/** Stands in a command that has to be run on another server. */
export const ANOTHER_DATA_DIR = "DATA_DIR_OF_A_VOTER";
const START = "vivarium serve zoo.cfg";

/** Undefined if nothing known prevents an election. */
export function describeWait(facts: WaitFacts): Waiting | undefined {
  const { view, copies, hasLeader, lacksPromises, dataDir } = facts;
  const present = copies.map(({ id }) => id);
  const absent = view.voters().filter((id) => !present.includes(id));
  const unreachable = `no answer from ${servers(absent)}`;
  const refusal = whyRefused(facts);
  if (refusal !== undefined) return { kind: "repair", reason: refusal, command: START };
  if (hasLeader) {
    if (!lacksPromises || absent.length === 0) return undefined;
    const reason = `this server has lost its epochs, and has ${unreachable}. Start each with the command, or wait for twice initLimit`;
    return { kind: "repair", reason, command: START };
  }
  if (!view.current.containsQuorum(present)) {
    const reason = `${unreachable}, and the other voters are no quorum. Start each with the command, first all that have their data. Then start those whose data is gone, one at a time, with empty directories`;
    return { kind: "quorum", reason, command: START };
  }
  // An observer has no part in the decision, and some voters may not know a voter of the proposed configuration.
  const decides = view.current.isVoter(view.myId);
  const command = `vivarium data accept-loss ${decides ? shellQuote(dataDir) : ANOTHER_DATA_DIR}`;
  const where = decides
    ? ""
    : `. Run the command on one of the voters of the active configuration (${servers(view.current.voters)})`;
  if (!view.containsQuorum(present)) {
    const reason =
      `${unreachable}, so the configuration proposed at ${formatZxid(view.lastSeen.version)} has no quorum. Start them if you can. ` +
      "Only if they are gone for good, the command drops that configuration, and any write that only they have";
    return { kind: "config", reason: reason + where, command };
  }
  if (view.containsQuorum(copies.filter(({ isIntact }) => isIntact).map(({ id }) => id))) return undefined;
  const best = bestCopy(view, copies);
  const [others, lacking] = [true, false].map((isOther) =>
    copies.flatMap((copy) => (!copy.isIntact && (copy.isOther ?? false) === isOther ? [copy.id] : [])),
  ) as [number[], number[]];
  const causes = [
    ...(lacking.length === 0 ? [] : [`data is damaged, missing or replaced on ${servers(lacking)}`]),
    ...(others.length === 0 ? [] : [`the data of ${servers(others)} is intact, but differs from the last leader's`]),
  ];
  const reason = [
    `${causes.join("; ")}, and the other voters are no quorum`,
    ...(others.length === 0 ? [] : ["To go on from one member's data, first stop those whose data differs from it"]),
    ...(absent.length === 0 || others.length > 0
      ? []
      : [`There is ${unreachable}, which may have later writes: start it first if you can`]),
    best === undefined || best.zxid === 0
      ? "No voter that is present has any data. The command starts an empty ensemble"
      : `The best copy is that of server ${best.id}, up to ${formatZxid(best.zxid)}. The command goes on from it, and gives up any later write`,
  ].join(". ");
  return { kind: "data", reason: reason + where, command };
}

function whyRefused({ view, leader, followed, acceptedEpoch }: WaitFacts): string | undefined {
  if (followed !== undefined && !view.isVoter(followed))
    return `the leader is server ${followed}, which is no voter in this server's zoo.cfg. Stop this server, give it the leader's server.N lines, and start it with the command`;
  const config = leader?.config ? QuorumConfig.parse(leader.config) : undefined;
  if (config !== undefined && !("error" in config) && config.version < view.current.version) {
    return (
      "the leader refuses this server, whose configuration has a higher version than its own. If that lasts, the ensemble " +
      "was started anew: stop this server before its configuration and data can win an election. Then put the leader's " +
      "server.N lines in place of dynamicConfigFile, and start it with the command"
    );
  }
  // Vivarium's leader steps down for a later epoch.
  if (leader === undefined || leader.report !== undefined || leader.peerEpoch >= acceptedEpoch) return undefined;
  return (
    `the leader's epoch ${leader.peerEpoch} is below the epoch ${acceptedEpoch} that this server has accepted. It joins at the next ` +
    "election, which its data may win. To join with the leader's data, stop it, move version-2 out of its directories, and start it with the command"
  );
}

/** The copy with the highest epoch and zxid. An intact copy wins a tie against a damaged one. */
export function bestCopy(view: QuorumView, copies: readonly Copy[]): Copy | undefined {
  return copies
    .filter(({ id }) => view.weightOf(id) > 0)
    .sort((a, b) => a.epoch - b.epoch || a.zxid - b.zxid || Number(a.isIntact) - Number(b.isIntact) || a.id - b.id)
    .at(-1);
}

function servers(ids: readonly number[]): string {
  return `${ids.length === 1 ? "server" : "servers"} ${ids.toSorted((a, b) => a - b).join(", ")}`;
}
