// The grid's programs by name. `body(parameters)` makes a test, and `bug` matches "PROPERTY: WHAT" of the bug's own violation.
import {
  advancesOffset,
  ignoresExpiry,
  readsAfterPoll,
  storesResult,
  underLock,
} from "../../../test/testing/search/production-programs.ts";
import { collect } from "../reported/harness.mjs";
import * as buildFarm from "./programs/build-farm.mjs";
import { recipeLock, tutorialLock } from "./programs/locks.mjs";
import { registersOnce } from "./programs/registration.mjs";
import { dropsResult } from "./programs/result.mjs";
import * as rollout from "./programs/rollout.mjs";
import { checksAfterSync, checksWithoutSync } from "./programs/submissions.mjs";

const LIVENESS = /^everybody gets done: /;

const REPORTED = {
  "controller-retry": /^the elected controller assigns the partitions: /,
  "discarded-part": /^every inserted block has a committed part on disk: /,
  "double-barrier": LIVENESS,
  "empty-put": /^only published values are read: .* was read as ""/,
  "failed-release": LIVENESS,
  "half-deleted-namespace": /^no orphans.* \/(policies|bundles)/,
  "interrupted-reexport": /^every provider is registered with the current weight: /,
  "latch-reset": /^exactly one service leads: /,
  "lock-parent-cleanup": /^contention never makes acquire fail: /,
  "lock-wait-timeout": LIVENESS,
  "orphaned-contender": LIVENESS,
  "persistent-watch-gap": /^the broker has the current policies: /,
  "reader-behind-writer": LIVENESS,
  "recreated-node": /^the router has the address of every shard: /,
  "retry-in-new-session": /^no acknowledged suspension is lost: /,
  "stale-follower-read": /^a commit covers its whole batch: /,
  "trimmed-task": /^every host runs the tasks that stay in the queue: /,
  "upsert-with-parents": /^an upsert succeeds while the session lives: .*NODEEXISTS/,
  "vanished-predecessor": LIVENESS,
  "watch-lost-on-reconnect": /^the proxy routes to exactly the registered backends: /,
};

function reported(name, bug) {
  return { bug, body: ({ isFixed }) => collect(name, isFixed, () => import(`../reported/${name}.mjs`)) };
}

/** A program for each bug of a whole service, and one for its fixed form. */
function ofService(name, { BUGS, service }) {
  const faulty = Object.entries(BUGS).map(([one, bug]) => [`${name}:${one}`, { bug, body: () => service(one) }]);
  return { [name]: { body: () => service(undefined) }, ...Object.fromEntries(faulty) };
}

export const PROGRAMS = {
  "unsynced-check": { bug: /^two jobs: /, body: checksWithoutSync },
  "late-write": { bug: /^two jobs: /, body: checksAfterSync },
  "dropped-result": { bug: /^the result is stored: /, body: dropsResult },
  "single-registration": { bug: /^the service is registered: /, body: registersOnce },
  "polling-reader": {
    bug: /^reader fails: .*the table is missing/,
    body: ({ sessionTimeout, isFixed }) => readsAfterPoll(sessionTimeout, isFixed),
  },
  "result-under-lock": {
    bug: /^the result is stored: /,
    body: ({ sessionTimeout, isFixed }) =>
      storesResult(sessionTimeout, isFixed ? Infinity : 3 * sessionTimeout, underLock),
  },
  "ignored-expiry": { bug: /^one at a time: the lock: /, body: ({ sessionTimeout }) => ignoresExpiry(sessionTimeout) },
  "unfenced-write": { bug: /^the offset never goes back: /, body: ({ isFixed }) => advancesOffset(isFixed) },
  "tutorial-lock": { body: tutorialLock },
  "recipe-lock": { body: recipeLock },
  ...ofService("build-farm", buildFarm),
  ...ofService("rollout", rollout),
  ...Object.fromEntries(Object.entries(REPORTED).map(([name, bug]) => [name, reported(name, bug)])),
};
