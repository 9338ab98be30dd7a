/** Two searches of the bounded specification: through every state, and along random paths. */
import { Prng } from "../../../core/base/prng.ts";
import { serve } from "../../../sim/spec/broadcast.ts";
import type { Config, Server, State, Term } from "../../../sim/spec/state.ts";
import type { AnyGuard, Bounds, Budget, Move } from "./model.ts";
import { brokenGuarantee, budgetOf, enabledMoves, formatMove, start } from "./model.ts";

export interface Result {
  readonly broken: string | undefined;
  /** The moves that lead to the broken guarantee. */
  readonly path: readonly string[];
  /** The names of the actions that were taken. */
  readonly actions: ReadonlySet<string>;
}

/** These only enable other steps, so taking them at once loses no behaviour. */
const EAGER = [
  "NewEpoch",
  "NewLeader",
  "SendProposal",
  "SendCommit",
  "AckLD",
  "Ack",
  "Establish",
  "CommitLD",
  "Ask",
  "Confirm",
];

/** Leaves out the moves that only reorder independent steps, or that differ only in the name of an unused server. */
function reduced(moves: readonly Move[], { servers }: State, { configs }: Bounds, dropped?: AnyGuard): readonly Move[] {
  const eager = moves.find(({ action }) => EAGER.includes(action.name) && !action.guards.includes(dropped!));
  if (eager !== undefined) return [eager];
  const actorOf = ({ args }: Move): Server => args.server ?? args.link!.learner;
  // No other server sees the steps from Lead to ChooseEpoch, or from CEpoch to AckE, before the last one.
  const all = [...servers.values()];
  const opening = all.find(({ term, link }) => term?.epoch === 0 || link?.last === "NEWEPOCH");
  if (opening !== undefined) return moves.filter((move) => actorOf(move) === opening);
  const unused = all.filter(
    ({ acceptedEpoch, term, link, isDamaged }) => !acceptedEpoch && !term && !link && !isDamaged,
  );
  const votesOf = ({ name }: Server): string => configs.map((voters) => voters.includes(name)).join();
  const twins = unused.filter((one, i) => unused.findIndex((other) => votesOf(other) === votesOf(one)) < i);
  return moves.filter((move) => !twins.includes(actorOf(move)) && move.args.leader?.term!.epoch !== 0);
}

/** Visits every state that follows `bounds.from` within the budget, until a guarantee breaks. */
export function exhaust(
  bounds: Bounds,
  { isReduced = true, dropped }: { isReduced?: boolean; dropped?: AnyGuard } = {},
): Result & { readonly states: number } {
  const seen = new Set<string>();
  const actions = new Set<string>();
  const path: Move[] = [];
  function visit(state: State, budget: Budget): string | undefined {
    const moves = enabledMoves(state, bounds, budget, dropped);
    // No guard reads what a server shows its clients, so serving is checked and leads to no new state.
    const [serving, others] = [
      moves.filter(({ action }) => action === serve),
      moves.filter(({ action }) => action !== serve),
    ];
    for (const enabled of [...serving, ...(isReduced ? reduced(others, state, bounds, dropped) : others)]) {
      const [next, move] = enabled.action === serve ? [state, enabled] : copyOf(state, enabled);
      const left = move.costs === undefined ? budget : { ...budget, [move.costs]: budget[move.costs] - 1 };
      move.action.effect?.(move.args, next);
      actions.add(move.action.name);
      path.push(move);
      const size = seen.size;
      const isNew = next !== state && seen.add(keyOf(next, left)).size > size;
      const broken =
        isNew || ["Serve", "Select", "Answer"].includes(move.action.name) ? brokenGuarantee(next, move) : undefined;
      const found = broken ?? (isNew ? visit(next, left) : undefined);
      if (found !== undefined) return found;
      path.pop();
    }
    return undefined;
  }
  const broken = visit(start(bounds), budgetOf(bounds));
  return { broken, path: path.map(formatMove), actions, states: seen.size };
}

const WALK_STEPS = 400;

/** Each walk draws its own weights for the actions, and for how soon it spends each part of its budget. */
export function walk(bounds: Bounds, seed: number): Result {
  const prng = new Prng(seed);
  const [state, budget] = [start(bounds), budgetOf(bounds)];
  const weights = new Map<string, number>();
  const weightOf = ({ action, args, costs }: Move): number => {
    const kind = costs ?? action.name;
    if (!weights.has(kind)) weights.set(kind, (costs === undefined ? 64 : 4) << (2 * prng.below(3)));
    // Leaving a role and reporting nothing are rare, or few walks would commit anything.
    const leaves = costs !== undefined && action.name !== "Propose" && isBusy(args.server!, state);
    const isEmptyReport =
      action.name === "AckE" && (args["history"] === undefined || args["currentEpoch"] === undefined);
    return action === serve ? 4 : Math.ceil(weights.get(kind)! / (leaves || isEmptyReport ? 16 : 1));
  };
  const path: Move[] = [];
  let broken: string | undefined;
  while (path.length < WALK_STEPS && broken === undefined) {
    const moves = enabledMoves(state, bounds, budget);
    if (moves.every(({ action }) => action === serve)) break;
    const chances = moves.map(weightOf);
    let roll = prng.below(chances.reduce((sum, one) => sum + one));
    const move = moves.find((_, i) => (roll -= chances[i]!) < 0)!;
    if (move.costs !== undefined) budget[move.costs]--;
    move.action.effect?.(move.args, state);
    path.push(move);
    broken = brokenGuarantee(state, move);
  }
  return {
    broken,
    path: broken === undefined ? [] : path.map(formatMove),
    actions: new Set(path.map(({ action }) => action.name)),
  };
}

/** Whether the server takes part in the newest epoch, or in one that is still being chosen. */
function isBusy({ term, link }: Server, { servers, epochs }: State): boolean {
  const own = term ?? (link && servers.get(link.term.leader)!.term);
  return own !== undefined && (own.epoch === 0 || own.epoch >= Math.max(...epochs.keys()));
}

/** A deep copy of `state`, and `move` with its arguments in that copy. */
function copyOf(state: State, { action, args, costs }: Move): [State, Move] {
  const terms = new Map<Term, Term>();
  const termOf = (term: Term): Term => {
    if (!terms.has(term))
      terms.set(term, {
        ...term,
        promises: new Map(term.promises),
        acks: new Map(term.acks),
        confirmations: new Map(term.confirmations),
      });
    return terms.get(term)!;
  };
  const servers = new Map<string, Server>();
  for (const old of state.servers.values()) {
    const server: Server = { ...old, term: old.term && termOf(old.term) };
    server.link = old.link && { ...old.link, learner: server, term: termOf(old.link.term) };
    servers.set(old.name, server);
  }
  const epochs = new Map(Array.from(state.epochs, ([epoch, term]) => [epoch, termOf(term)]));
  const copied = { ...args };
  if (args.server) copied.server = servers.get(args.server.name)!;
  if (args.link) copied.link = servers.get(args.link.learner.name)!.link!;
  if (args.term) copied.term = termOf(args.term);
  return [
    { ...state, servers, epochs, configs: [...state.configs] },
    { action, args: copied, costs },
  ];
}

/** Equal for states with the same future. */
function keyOf(state: State, budget: Budget): string {
  const codes: number[] = Object.values(budget);
  const txn = (zxid: number | undefined): number =>
    zxid === undefined ? 255 : 16 * Math.floor(zxid / 2 ** 32) + (zxid % 16);
  const config = (one: Config | undefined): number => (one === undefined ? 255 : txn(one.version));
  const terms: Term[] = [];
  const indexOf = (term: Term): number => (terms.includes(term) ? terms.indexOf(term) : terms.push(term) - 1);
  for (const { acceptedEpoch, currentEpoch, history, durable, isDamaged, term, link } of state.servers.values()) {
    codes.push(
      acceptedEpoch,
      currentEpoch,
      txn(history),
      txn(durable),
      +isDamaged,
      term ? indexOf(term) : link ? 254 : 255,
    );
    if (link === undefined) continue;
    const { last, install } = link;
    codes.push(
      last.length,
      last.charCodeAt(0),
      last === "CEPOCH" ? link.term.leader.charCodeAt(0) : indexOf(link.term),
    );
    if (last === "CEPOCH" || last === "NEWEPOCH") codes.push(link.acceptedEpoch);
    else if (last === "ACK-E") codes.push(txn(link.reported));
    else
      codes.push(
        install?.how.length ?? 0,
        txn(install?.zxid),
        txn(link.required),
        txn(link.proposed),
        txn(link.committed),
      );
  }
  for (const epoch of [...state.epochs.keys()].sort((a, b) => a - b))
    codes.push(epoch, indexOf(state.epochs.get(epoch)!));
  for (const term of terms) {
    const isLive = state.servers.get(term.leader)!.term === term;
    codes.push(
      253,
      term.leader.charCodeAt(0),
      term.epoch,
      term.phase.length,
      term.phase.charCodeAt(0),
      config(term.config),
    );
    codes.push(txn(term.base), txn(term.first), txn(term.initial), txn(term.history), txn(term.committed));
    codes.push(term.requests, ...[...term.confirmations.keys()].sort().map((name) => name.charCodeAt(0)), 251);
    if (isLive && term.phase === "discovery") codes.push(term.acceptedEpoch, term.currentEpoch);
    for (const name of isLive ? state.servers.keys() : [])
      codes.push(term.phase === "discovery" ? Number(term.promises.get(name) ?? 2) : txn(term.acks.get(name)));
  }
  for (const one of state.configs)
    codes.push(252, config(one), config(one.base), ...one.voters.map((name) => name.charCodeAt(0)));
  return String.fromCharCode(...codes, config(state.config));
}
