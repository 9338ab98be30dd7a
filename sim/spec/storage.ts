/** Durable writes, and what a server may find on its disk after a crash. */
import type { Guard } from "./action.ts";
import { expects, needs } from "./action.ts";
import { configKnownTo, contains, isCommitted } from "./histories.ts";
import type { Config, Server, ServerAction, State, Zxid } from "./state.ts";

export const writeAcceptedEpoch: ServerAction<{ epoch: number }> = {
  name: "WriteAcceptedEpoch",
  guards: [needs("D3", "acceptedEpoch never decreases", ({ server, epoch }) => epoch >= server.acceptedEpoch)],
  effect: ({ server, epoch }) => void (server.acceptedEpoch = epoch),
};

/** For an epoch other than the server's currentEpoch. */
const ADOPTION: readonly Guard<{ server: Server; epoch: number }, State>[] = [
  needs("D3", "currentEpoch never decreases", ({ server, epoch }) => epoch >= server.currentEpoch),
  expects("D3", "currentEpoch is at most acceptedEpoch", ({ server, epoch }) => epoch <= server.acceptedEpoch),
  needs("Q2", "a leader has selected the epoch's initial history", ({ epoch }, { epochs }) => epochs.has(epoch)),
  needs("D2", "the epoch's initial history is durable",
    ({ server, epoch }, state) =>
      contains(state, server.link?.isLogless ? server.history : server.durable, state.epochs.get(epoch)?.initial ?? 0)),
  expects("D2", "the server has no txn that the epoch's leader lacks",
    ({ server, epoch }, state) => contains(state, state.epochs.get(epoch)?.history ?? server.history, server.history)),
];

/** A server also takes this step at a restart, if it finds a txn of an epoch after its currentEpoch. */
export const writeCurrentEpoch: ServerAction<{ epoch: number }> = {
  name: "WriteCurrentEpoch",
  guards: ADOPTION,
  effect: ({ server, epoch }) => void (server.currentEpoch = epoch),
};

/** An fsync of a log, or a snapshot. */
export const persist: ServerAction<{ zxid: Zxid }> = {
  name: "Persist",
  guards: [
    needs("D4", "the durable part of a history grows",
      ({ server, zxid }, state) => zxid > server.durable && contains(state, server.history, zxid)),
  ],
  effect: ({ server, zxid }) => void (server.durable = zxid),
};

/** `history` is what recovery has found and made durable; undefined if the files are damaged. */
export const restart: ServerAction<{ history: Zxid | undefined }> = {
  name: "Restart",
  guards: [
    needs("D4", "recovery finds every durable txn",
      ({ server, history }, state) => history === undefined || contains(state, history, server.durable)),
    expects("D4", "recovery finds a prefix of the server's history",
      ({ server, history }, state) =>
        history === undefined || server.isDamaged || contains(state, server.history, history)),
  ],
  effect({ server, history }) {
    [server.history, server.durable] = [history ?? 0, history ?? server.durable];
    server.isDamaged = history === undefined;
    server.term = server.link = undefined;
  },
};

/** No quorum for a configuration counts a server that is a voter neither of it, nor of the one that it replaces. */
function mustRecall(state: State, server: Server): Config {
  const known = configKnownTo(state, server);
  const { base } = known;
  if (base === undefined || [known, base].some(({ voters }) => voters.includes(server.name))) return known;
  return base;
}

/** After a restart, a server needs quorums of its `active` configuration and of the `newest` one that it knows. */
export const loadConfig: ServerAction<{ active: Config; newest: Config; isStored: boolean }> = {
  name: "LoadConfig",
  guards: [
    expects("Z1", "the active configuration is not older than that of the server's files", (args) => args.isStored),
    expects("Q2", "the active configuration is committed", ({ active }, state) => isCommitted(state, active)),
    expects("Q2", "a server forgets no configuration that it may have acknowledged",
      ({ server, newest }, state) => server.isDamaged || newest.version >= mustRecall(state, server).version),
    // A server that a configuration has removed starts with one from its operator.
    expects("Q2", "a voter's configuration that is not committed replaces its active one",
      ({ server, active, newest }, state) =>
        server.isDamaged ||
        isCommitted(state, newest) ||
        !newest.base!.voters.includes(server.name) ||
        !contains(state, server.history, newest.base!.version) ||
        active.version >= newest.base!.version),
  ],
  effect: ({ server, active }) => void (server.config = active),
};
