/** What the option `target: "apache"` changes in the simulated servers. */
import type { Millis } from "../../core/actor.ts";
import type { ServerConfig } from "../../core/config.ts";
import type { Bugs } from "../../core/mutants.ts";
import { NO_BUGS } from "../../core/mutants.ts";
import { FAST_ENSEMBLE } from "../../sim/ensemble/ensemble.ts";

interface Behaviour {
  /** Its row in the table "For clients" of docs/reference/compatibility.md. */
  readonly row: string;
  readonly flags: readonly (keyof Bugs)[];
}

/** test/interop/apache-behaviours.interop.ts shows each on Apache's servers. */
export const APACHE_BEHAVIOURS: Readonly<Record<string, Behaviour>> = {
  "no lease": {
    row: "a member loses contact with the quorum",
    flags: ["learnerOutlastsSession", "leaderOutlastsSession"],
  },
  "stale sync": { row: "`sync` at a deposed leader or its learners", flags: ["syncNotConfirmed"] },
  "false expiry": { row: "a new session moves to a deposed leader", flags: ["refusalNotConfirmed"] },
  "late write": { row: "an unanswered write", flags: ["revalidateOvertakes"] },
  "expiry after a stall": { row: "the server stalls", flags: ["stallsCount"] },
  "renewal only by pings": { row: "a follower forwards a request", flags: ["requestsNotHeard"] },
  "inexact quota": { row: "a hard quota meets concurrent writes or a `multi`", flags: ["quotaIgnoresPending"] },
};

export const LIKE_APACHE: Bugs = Object.freeze({
  ...NO_BUGS,
  ...Object.fromEntries(Object.values(APACHE_BEHAVIOURS).flatMap(({ flags }) => flags.map((flag) => [flag, true]))),
});

/** Apache's sample zoo.cfg has a syncLimit of 5 ticks or 10 s, which is 2.5 times the shortest session that it grants. */
const SAMPLE = { ticks: 5, time: 10_000 as Millis, sessions: 2.5 };

/** In ticks. Longer sessions than 4 s meet the sample's 10 s, and shorter ones its ratio. */
export function syncLimitLikeApache(config: Partial<ServerConfig>): number {
  const { tickTime = FAST_ENSEMBLE.tickTime, maxSessionTimeout = FAST_ENSEMBLE.maxSessionTimeout } = config;
  const time = Math.min(SAMPLE.sessions * maxSessionTimeout, SAMPLE.time);
  return Math.max(SAMPLE.ticks, Math.ceil(time / tickTime));
}
