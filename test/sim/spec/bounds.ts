/** The bounds of the searches. Some begin in a state that takes too many steps for a search from the start. */
import type { Bounds } from "./model.ts";

/** `leader` selects the initial history of `epoch` with the promise of `follower`, and adopts the epoch. */
const discover = (leader: string, follower: string, epoch: number): string[] => [
  ...["Lead", `WriteAcceptedEpoch epoch=${epoch}`, `ChooseEpoch epoch=${epoch}`].map((step) => `${leader} ${step}`),
  ...[`CEpoch .*leader="${leader}"`, "NewEpoch", `WriteAcceptedEpoch epoch=${epoch}`, "AckE"].map(
    (step) => `${follower} ${step}`,
  ),
  ...["Select restores=false", `WriteCurrentEpoch epoch=${epoch}`].map((step) => `${leader} ${step}`),
];
const establish = (leader: string, follower: string, epoch: number): string[] => [
  ...discover(leader, follower, epoch),
  ...["Diff", "NewLeader", `WriteCurrentEpoch epoch=${epoch}`, "AckLD"].map((step) => `${follower} ${step}`),
  `${leader} Establish`,
];
const propose = (leader: string, txn = "zxid=\\w+$"): string[] => [`${leader} Propose ${txn}`, `${leader} Persist`];
const commit = (leader: string, follower: string, txn?: string): string[] => [
  ...propose(leader, txn),
  ...["SendProposal", "Accept", "Persist", "Ack"].map((step) => `${follower} ${step}`),
  `${leader} Commit`,
];

const THREE = { configs: ["abc"] };
/** a and b have the committed txn 1:1. */
const COMMITTED = [...establish("a", "b", 1), ...commit("a", "b")];
/** Only a has 1:1. */
const UNCOMMITTED = [...establish("a", "b", 1), ...propose("a")];

export const SEARCHES = {
  "one leader": { ...THREE, epochs: 1, terms: 1, links: 2, txns: 1, restarts: 1 },
  "two txns": { ...THREE, from: establish("a", "b", 1), epochs: 1, links: 1, txns: 2, restarts: 1 },
  "failover after two proposals": { ...THREE, from: establish("a", "b", 1), epochs: 2, terms: 1, links: 1, txns: 2 },
  "two leaders": { ...THREE, epochs: 2, terms: 2, links: 2, txns: 1 },
  "damage after a commit": { ...THREE, from: COMMITTED, epochs: 2, terms: 1, links: 1, damages: 1, restores: 1 },
  "failover after a commit": { ...THREE, from: COMMITTED, epochs: 3, terms: 2, links: 2 },
  "failover before a commit": { ...THREE, from: UNCOMMITTED, epochs: 2, terms: 1, links: 2 },
  "diverged histories": {
    ...THREE,
    from: [...UNCOMMITTED, ...establish("b", "c", 2), ...commit("b", "c")],
    epochs: 3,
    terms: 1,
    links: 1,
    restarts: 1,
  },
  "an epoch that was never established": {
    ...THREE,
    from: [...UNCOMMITTED, ...discover("b", "c", 2), "a Lead", "a WriteAcceptedEpoch epoch=3", "a ChooseEpoch epoch=3"],
    epochs: 4,
    terms: 1,
    links: 2,
  },
  "two voters": { configs: ["ab"], epochs: 2, terms: 2, links: 1, txns: 1 },
  "a committed reconfiguration": {
    configs: ["abc", "a"],
    from: [...establish("a", "b", 1), ...commit("a", "b", '.*voters="a"')],
    epochs: 2,
    terms: 1,
    links: 1,
    txns: 1,
  },
  "a reconfiguration": {
    configs: ["abc", "a", "bc"],
    from: establish("a", "b", 1),
    epochs: 2,
    terms: 1,
    links: 1,
    reconfigs: 1,
  },
  "a restart during a reconfiguration": {
    configs: ["abc", "a"],
    from: establish("a", "b", 1),
    epochs: 2,
    terms: 1,
    links: 1,
    reconfigs: 1,
    restarts: 1,
  },
  "reconfigurations of two leaders": {
    configs: ["abc", "a"],
    from: [...establish("a", "b", 1), ...establish("b", "c", 2)],
    epochs: 3,
    terms: 1,
    reconfigs: 2,
  },
} as const satisfies Record<string, Bounds>;

/** Bounds for random walks, which reach further than the exhaustive search. */
export const WALKS = {
  failover: { configs: ["abc"], epochs: 3, terms: 3, links: 5, txns: 2, restarts: 1 },
  long: { configs: ["abc"], epochs: 4, terms: 5, links: 9, txns: 4, restarts: 2, restores: 1 },
  damage: { configs: ["abc"], epochs: 3, terms: 3, links: 6, txns: 2, restarts: 1, damages: 1 },
  reconfig: {
    configs: ["ab", "a", "bc", "c", "abc"],
    epochs: 3,
    terms: 4,
    links: 7,
    txns: 2,
    restarts: 1,
    reconfigs: 2,
  },
} as const satisfies Record<string, Bounds>;
