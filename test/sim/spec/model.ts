/** The specification of Zab as a state machine with bounds: its possible moves, and the guarantees in each state. */
import { majorityOf } from "../../../sim/ensemble/electorate.ts";
import type { Action, Guard } from "../../../sim/spec/action.ts";
import * as broadcast from "../../../sim/spec/broadcast.ts";
import * as confirmation from "../../../sim/spec/confirmation.ts";
import * as discovery from "../../../sim/spec/discovery.ts";
import { contains, zxidOf } from "../../../sim/spec/histories.ts";
import type { Link, Server, State, Term } from "../../../sim/spec/state.ts";
import { hasSent, initialState } from "../../../sim/spec/state.ts";
import * as storage from "../../../sim/spec/storage.ts";
import * as sync from "../../../sim/spec/synchronization.ts";

/** How often each of these may happen. */
export interface Budget {
  terms: number;
  links: number;
  txns: number;
  restarts: number;
  damages: number;
  restores: number;
  reconfigs: number;
}
export interface Bounds extends Partial<Budget> {
  /** The voters of the first configuration, and of those that a reconfig may propose. A letter is a server. */
  readonly configs: readonly string[];
  readonly epochs: number;
  /** The moves that lead to the first state, each as a pattern for the beginning of its text. They cost nothing. */
  readonly from?: readonly string[];
}
type Args = { server?: Server; term?: Term; link?: Link; leader?: Server; [name: string]: unknown };
export interface Move {
  readonly action: Action<Args, State>;
  readonly args: Args;
  readonly costs?: keyof Budget | undefined;
}
export type AnyGuard = Guard<Args, State>;

export const ACTIONS: readonly Action<Args, State>[] = [discovery, sync, broadcast, confirmation, storage].flatMap(
  Object.values,
);

/** The model has no election, so any server may lead at any time. A second use of an epoch is checked as a guarantee. */
const IGNORED: ReadonlySet<AnyGuard> = new Set(
  ACTIONS.flatMap(({ guards }) => guards.filter(({ rule }) => /\belected|has sent CEPOCH|no other leader/.test(rule))),
);

export function start(bounds: Bounds): State {
  const { configs, from = [] } = bounds;
  const state = initialState([...new Set(configs.join(""))], {
    ...majorityOf(configs[0]!.split("")),
    version: 0,
    base: undefined,
  });
  const unlimited = { terms: 1, links: 1, txns: 1, restarts: 1, damages: 1, restores: 1, reconfigs: 1 };
  for (const text of from) {
    // The last match of AckE is the one with a promise.
    const move = enabledMoves(state, bounds, unlimited).findLast((one) =>
      new RegExp(`^${text}( |$)`).test(formatMove(one)),
    );
    if (move === undefined) throw new Error(`"${text}" is not enabled`);
    move.action.effect!(move.args, state);
  }
  return state;
}

export function budgetOf(bounds: Bounds): Budget {
  const { terms = 0, links = 0, txns = 0, restarts = 0, damages = 0, restores = 0, reconfigs = 0 } = bounds;
  return { terms, links, txns, restarts, damages, restores, reconfigs };
}

/** Each argument takes every value that exists in `state`, so only the guards keep a server truthful. */
export function enabledMoves(state: State, bounds: Bounds, budget: Budget, dropped?: AnyGuard): Move[] {
  const moves: Move[] = [];
  const offer = (action: Move["action"], args: Move["args"], costs?: keyof Budget): void => {
    if (costs !== undefined && budget[costs] === 0) return;
    for (const guard of action.guards)
      if (guard !== dropped && !IGNORED.has(guard) && !guard.holds(args, state)) return;
    moves.push({ action, args, costs });
  };
  const epochs = Array.from({ length: bounds.epochs + 1 }, (_, epoch) => epoch);
  const histories = [0];
  for (const { first, history } of state.epochs.values())
    for (let z = first; z > 0 && z <= history; z++) histories.push(z);

  for (const server of state.servers.values()) {
    const { term, link } = server;
    for (const config of state.configs) offer(discovery.lead, { server, config }, "terms");
    for (const leader of budget.links > 0 ? state.servers.values() : []) {
      if (leader === server || leader.term === undefined) continue;
      for (const acceptedEpoch of epochs)
        offer(discovery.cepoch, { server, leader, acceptedEpoch, isLogless: false }, "links");
    }
    for (const epoch of epochs) {
      // A server writes an epoch only for a leader, and so would one with a bug.
      const isAsked = term?.epoch === 0 || (link?.last === "NEWEPOCH" && link.term.epoch === epoch);
      if (isAsked && epoch !== server.acceptedEpoch) offer(storage.writeAcceptedEpoch, { server, epoch });
      if (epoch > 0 && epoch !== server.currentEpoch) offer(storage.writeCurrentEpoch, { server, epoch });
      if (term !== undefined && epoch > 0) offer(discovery.chooseEpoch, { server, term, epoch });
    }
    for (const history of histories) {
      offer(storage.persist, { server, zxid: history });
      if (!server.isDamaged && budget.restarts > 0) offer(storage.restart, { server, history }, "restarts");
      if (term?.epoch || link?.term.epoch) offer(broadcast.serve, { server, history });
    }
    offer(storage.restart, { server, history: undefined }, "damages");

    if (term !== undefined && term.epoch > 0) {
      offer(discovery.select, { server, term, restores: false });
      offer(discovery.select, { server, term, restores: true }, "restores");
      offer(sync.establish, { server, term });
      const zxid = term.first === 0 ? zxidOf(term.epoch, 1) : term.history + 1;
      if (term.phase !== "discovery") offer(broadcast.propose, { server, term, zxid }, "txns");
      for (const voters of budget.reconfigs > 0 && term.phase !== "discovery" ? bounds.configs : [])
        offer(broadcast.propose, { server, term, zxid, members: majorityOf(voters.split("")) }, "reconfigs");
      if (term.committed < term.history)
        offer(broadcast.commit, { server, term, zxid: Math.max(term.first, term.committed + 1) });
      // Only a request that follows a later epoch can get a stale answer, so no other is explored.
      if (term.requests > 0) offer(confirmation.answer, { server, term, request: 1 });
      else if (isDeposed(state, term)) offer(confirmation.ask, { server, term });
    }
    if (link === undefined) continue;

    // The learner's end of the link.
    for (const currentEpoch of link.last === "NEWEPOCH" ? [undefined, ...epochs] : []) {
      for (const history of [undefined, ...histories]) offer(discovery.ackE, { link, currentEpoch, history });
    }
    if (link.install !== undefined) for (const isDurable of [true, false]) offer(sync.install, { link, isDurable });
    if (link.last === "NEWLEADER") offer(sync.ackLd, { link });
    for (const zxid of hasSent(link, "SYNC") ? histories.slice(1) : []) {
      offer(broadcast.accept, { link, zxid });
      if (zxid > Math.max(link.required, link.term.acks.get(server.name) ?? 0)) offer(broadcast.ack, { link, zxid });
    }

    if (hasSent(link, "ACK-LD") && link.term.requests > 0 && !link.term.confirmations.has(server.name))
      offer(confirmation.confirm, { link });

    // The leader's end.
    const led = state.servers.get(link.term.leader)!.term;
    if (led !== undefined) offer(discovery.newEpoch, { link, term: led, epoch: led.epoch });
    if (led !== link.term) continue;
    offer(sync.diff, { link });
    offer(sync.newLeader, { link, epoch: led.epoch });
    offer(sync.commitLd, { link });
    for (const zxid of histories) {
      if (link.last === "ACK-E") for (const action of [sync.trunc, sync.snap]) offer(action, { link, zxid });
      if (zxid === 0 || !hasSent(link, "SYNC")) continue;
      offer(broadcast.sendProposal, { link, zxid });
      const activates = hasSent(link, "NEWLEADER") && state.configs.some(({ version }) => version === zxid);
      offer(broadcast.sendCommit, { link, zxid, activates });
    }
  }
  return moves;
}

function isDeposed({ epochs }: State, { epoch, phase }: Term): boolean {
  return phase === "broadcast" && [...epochs.values()].some((one) => one.phase === "broadcast" && one.epoch > epoch);
}

/** The first guarantee that does not hold in `state`, which `move` has led to. */
export function brokenGuarantee(state: State, { action, args: { server, term } }: Move): string | undefined {
  if (action === discovery.select && state.epochs.get(term!.epoch) !== term) return "an epoch has one leader";
  if (action === confirmation.answer) return "a leader answers no request that follows a later epoch";
  const established = [...state.epochs.values()].filter(({ phase }) => phase === "broadcast");
  const committed = Math.max(0, ...established.map((one) => one.committed));
  for (const one of established) {
    if (!contains(state, committed, one.committed)) return "committed histories are prefixes of each other";
    for (const later of state.epochs.values()) {
      if (later.epoch > one.epoch && !contains(state, later.initial, one.committed))
        return "a leader has every txn committed in earlier epochs";
    }
  }
  const servers = [...state.servers.values()];
  if (servers.some(({ history, durable, isDamaged }) => !isDamaged && !contains(state, history, durable)))
    return "a disk has a prefix of its server's history";
  // A damaged server counts, because it takes part in no quorum until it is repaired.
  const holders = servers.filter(({ durable }) => contains(state, durable, committed)).map(({ name }) => name);
  if (!state.config.isQuorum(new Set(holders))) return "a committed txn is durable on a quorum";
  if (action !== broadcast.serve) return undefined;
  if (!contains(state, committed, server!.served)) return "clients see only committed txns";
  const { epoch } = server!.term ?? server!.link!.term;
  const isStale = established.some((one) => one.epoch < epoch && !contains(state, server!.served, one.committed));
  return isStale ? "clients see every txn committed in earlier epochs" : undefined;
}

export function formatMove({ action, args: { server, link, leader, config, members, ...rest } }: Move): string {
  const voters = ((config ?? members) as { voters: string[] } | undefined)?.voters.join("");
  const values = Object.entries({ ...rest, term: undefined, leader: leader?.name, voters }).flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}=${typeof value === "number" ? value.toString(16) : JSON.stringify(value)}`],
  );
  return [(server ?? link!.learner).name, action.name, ...values].join(" ");
}
