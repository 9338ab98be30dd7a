// The grid's cells, which are faulty programs with their settings, and its twins, which are correct ones.
// A cell stays in the grid even if no build finds its bug.
// The fixed form of a cell must pass with its settings, or a second bug could count as its own.

/** The options of `simulate` for each kind of servers. */
const SERVERS = {
  default: {},
  apache: { target: "apache" },
  tick: { config: { tickTime: 2000 } },
};

/**
 * A row has a program of programs.mjs, the servers, the session timeout in seconds, and the program's own parameters.
 * With `advisedAfter`, the test first sets that fault period, and then takes the one that the kit advises.
 */
const FAULTY = [
  ["unsynced-check", "default", 2, { limit: 1000 }],
  ["unsynced-check", "apache", 10, { limit: 2000, warmUp: 3000 }],
  ["unsynced-check", "apache", 30, { limit: 5000 }],
  ["unsynced-check", "apache", 30],
  ["unsynced-check", "tick", 10, { limit: 1000 }],
  ["polling-reader", "apache", 10],
  ["polling-reader", "apache", 30],
  ["polling-reader", "tick", 10],
  ["late-write", "apache", 4, { backoff: 0 }],
  ["late-write", "apache", 10, { backoff: 500 }],
  ["late-write", "apache", 10, { backoff: 100, warmUp: 1500 }],
  ["late-write", "apache", 30, { backoff: 2000, warmUp: 4000 }],
  ["dropped-result", "default", 2, { before: 0, after: 1 }],
  ["dropped-result", "default", 10, { before: 1, after: 1 }],
  ["dropped-result", "default", 10, { before: 1, after: 2 }],
  ["dropped-result", "default", 4, { before: 0, after: 8 }],
  ["dropped-result", "tick", 10, { before: 4, after: 0 }],
  ["dropped-result", "apache", 30, { before: 2, after: 4 }],
  ["result-under-lock", "default", 10],
  ["single-registration", "default", 2, { warmUp: 1000 }],
  ["single-registration", "default", 10, { warmUp: 6000 }],
  ["single-registration", "default", 10, { warmUp: 6000, advisedAfter: 3000 }],
  ["single-registration", "apache", 30, { warmUp: 20_000 }],
  ["ignored-expiry", "default", 2],
  ["ignored-expiry", "apache", 30],
  ["ignored-expiry", "tick", 10],
  ["unfenced-write", "default", 2],
  ["unfenced-write", "apache", 4],
  // Reported races.
  ["double-barrier", "apache", 10],
  ["empty-put", "tick", 10],
  ["lock-parent-cleanup", "apache", 30],
  ["reader-behind-writer", "default", 2],
  ["stale-follower-read", "apache", 10],
  ["trimmed-task", "default", 2],
  ["upsert-with-parents", "apache", 4],
  ["vanished-predecessor", "tick", 10],
  // Reported bugs after a lost request or reply.
  ["controller-retry", "apache", 10],
  ["discarded-part", "tick", 4],
  ["failed-release", "tick", 10],
  ["half-deleted-namespace", "apache", 30],
  ["interrupted-reexport", "tick", 4],
  ["orphaned-contender", "default", 2],
  ["watch-lost-on-reconnect", "tick", 10],
  // Reported bugs after a disconnect or a pause.
  ["latch-reset", "default", 2],
  ["lock-wait-timeout", "default", 2],
  ["persistent-watch-gap", "apache", 10],
  ["recreated-node", "tick", 4],
  ["retry-in-new-session", "apache", 4],
  // Whole services on several recipes.
  ["build-farm:take-repeated", "default", 2],
  ["build-farm:own-claim-ignored", "default", 2],
  ["build-farm:requeue-drops-number", "default", 2],
  ["rollout:hold-fails-open", "default", 2],
  ["rollout:slot-freed-twice", "default", 2],
  ["rollout:resume-skips-install", "default", 2],
];

const CORRECT = [
  ["unsynced-check", "default", 2, { limit: 1000 }],
  ["unsynced-check", "apache", 30, { limit: 5000 }],
  ["polling-reader", "apache", 30],
  ["polling-reader", "tick", 10],
  ["late-write", "apache", 10, { backoff: 500 }],
  ["dropped-result", "default", 10, { before: 1, after: 2 }],
  ["dropped-result", "default", 4, { before: 0, after: 8 }],
  ["dropped-result", "apache", 30, { before: 2, after: 4 }],
  ["result-under-lock", "default", 10],
  ["single-registration", "default", 10, { warmUp: 6000 }],
  ["single-registration", "default", 10, { warmUp: 6000, advisedAfter: 3000 }],
  ["unfenced-write", "default", 2],
  ["tutorial-lock", "default", 1],
  ["recipe-lock", "default", 1],
  ["double-barrier", "apache", 10],
  ["vanished-predecessor", "tick", 10],
  ["controller-retry", "apache", 10],
  ["discarded-part", "tick", 4],
  ["orphaned-contender", "default", 2],
  ["latch-reset", "default", 2],
  ["build-farm", "default", 2],
  ["rollout", "default", 2],
];

export const CELLS = FAULTY.map((row) => cellOf(row, false));
export const TWINS = CORRECT.map((row) => cellOf(row, true));

/** Names are like `late-write/apache/10s/backoff=500`. That of a twin starts with `twin/`. */
function cellOf([program, servers, seconds, own = {}], isFixed) {
  const sessionTimeout = 1000 * seconds;
  const details = Object.entries(own).map(([key, value]) => `${key}=${value}`);
  const name = [program, servers, `${seconds}s`, ...details].join("/");
  return {
    name: isFixed ? `twin/${name}` : name,
    program,
    options: { sessionTimeout, ...SERVERS[servers] },
    parameters: { sessionTimeout, isFixed, ...own },
  };
}
