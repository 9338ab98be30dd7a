/**
 * Histories and their configurations. One leader proposes all txns of an epoch, with consecutive counters. So a history
 * is the one that its last epoch began with, followed by that epoch's txns up to its zxid.
 */
import type { Config, Server, State, Term, Zxid } from "./state.ts";

const COUNTERS = 2 ** 32;
/** More txns than a run can have. It bounds a walk from a zxid that a server has made up. */
export const TXNS_MAX = 1_000_000;

export function zxidOf(epoch: number, counter: number): Zxid {
  return epoch * COUNTERS + counter;
}

export function epochOf(zxid: Zxid): number {
  return Math.floor(zxid / COUNTERS);
}

/** The history that `epoch` began with. One that is not older would close a cycle, and counts as empty. */
function baseOf(state: State, epoch: number): Zxid {
  const base = state.epochs.get(epoch)?.base ?? 0;
  return epochOf(base) < epoch ? base : 0;
}

/** `history` without its txns after `zxid`. */
export function truncated(state: State, history: Zxid, zxid: Zxid): Zxid {
  let last = history;
  while (last > 0 && epochOf(last) > epochOf(zxid)) last = baseOf(state, epochOf(last));
  return Math.min(last, zxid);
}

export function contains(state: State, history: Zxid, prefix: Zxid): boolean {
  return truncated(state, history, prefix) === prefix;
}

export function commonPrefix(state: State, one: Zxid, other: Zxid): Zxid {
  const [older, newer] = one < other ? [one, other] : [other, one];
  return older === newer ? one : commonPrefix(state, older, truncated(state, newer, older));
}

export function previous(state: State, zxid: Zxid): Zxid {
  return zxid === state.epochs.get(epochOf(zxid))?.first ? baseOf(state, epochOf(zxid)) : zxid - 1;
}

export type Recency = readonly [currentEpoch: number, history: Zxid];

/**
 * The order of votes and promises: by currentEpoch, and only then by the last zxid. The initial history of an
 * established epoch outranks all txns of earlier epochs, because those that it lacks are never committed.
 */
export function isMoreRecent(state: State, [epoch, history]: Recency, [thanEpoch, than]: Recency): boolean {
  if (epoch !== thanEpoch || history <= than) return epoch > thanEpoch;
  const later = [...state.epochs.values()].filter((term) => term.epoch > epochOf(history));
  return !later.some(({ phase, initial }) => phase === "broadcast" && initial === than);
}

/** The newest configuration in `history`, or `from` if that is newer. */
export function configIn(state: State, history: Zxid, from: Config = state.configs[0]!): Config {
  return state.configs.findLast(({ version }) => version > from.version && contains(state, history, version)) ?? from;
}

/** A leader may complete a reconfiguration whose txn it lacks. Its learners then know that one from NEWLEADER. */
export function configKnownTo(state: State, { history, currentEpoch }: Server): Config {
  const term: Term | undefined = state.epochs.get(Math.max(currentEpoch, epochOf(history)));
  const isOutsideHistory = term !== undefined && !contains(state, term.base, term.config.version);
  return configIn(state, history, isOutsideHistory ? term.config : undefined);
}

export function isCommitted(state: State, config: Config): boolean {
  for (let one: Config | undefined = state.config; one !== undefined; one = one.base) if (one === config) return true;
  return false;
}

/** Until a configuration is committed, every decision needs a quorum of it and of the one that it replaces. */
export function deciding(state: State, config: Config): readonly Config[] {
  return isCommitted(state, config) ? [config] : [config.base!, config];
}

export function isQuorum(state: State, config: Config, servers: ReadonlySet<string>): boolean {
  return deciding(state, config).every((one) => one.isQuorum(servers));
}

export function votesIn(state: State, config: Config, { name }: Server): boolean {
  return deciding(state, config).some(({ voters }) => voters.includes(name));
}
