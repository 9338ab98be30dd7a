/** The procedures of the runbooks that Apache's servers can follow too, up to the step that starts the members. */
import { RECONFIG, scriptOf, TIMEOUT } from "../../interop/support/deployment.ts";
import { NO_WAIT } from "../../interop/support/ensemble.ts";
import type { Settings } from "../../interop/support/servers.ts";
import { until } from "../../support/until.ts";
import type { Site } from "./site.ts";

export const VOLUMES = ["empty", "older"] as const;
export type Volumes = (typeof VOLUMES)[number];

export interface Procedure {
  readonly settings?: Settings;
  /** Whether the manual gives the same steps for the samples' settings. */
  readonly withSamples?: true;
  /** Default: both kinds. */
  readonly volumes?: readonly Volumes[];
  /** The members with the current data. */
  readonly current: readonly number[];
  /** The members with empty or older volumes. */
  readonly others: readonly number[];
  /** The volumes of the others with which no quorum of voters may vote with the data that it once had. */
  readonly losesQuorum?: Volumes;
  /** Follows an epoch of members 1 to 3, which is saved as `older`. It leaves the others with their older volumes. */
  history(site: Site): Promise<void>;
  /** What the others do with their volumes before the row begins. */
  diverge?(site: Site, volumes: Volumes): Promise<void>;
  /** Before the starts. */
  begin?(site: Site): Promise<void>;
  /** After the starts. Returns the members that remain. */
  finish?(site: Site): Promise<readonly number[]>;
}

export const THREE: readonly number[] = [1, 2, 3];

/** All three go on, which is saved as `backup`. Then `behind` get their older volumes back. */
async function goOn(site: Site, behind: readonly number[], labels = ["late"]): Promise<void> {
  for (const label of labels) await site.epoch(THREE, label);
  site.save("backup");
  site.restore("older", behind);
}

/** Repeats the manual's command until the list is `after`, and then stops a removed member. */
async function reconfig(
  site: Site,
  step: "add" | "remove",
  id: number,
  after: readonly number[],
): Promise<readonly number[]> {
  const SERVERS = site
    .members(after)
    .map(({ clientPort }) => `127.0.0.1:${clientPort}`)
    .join();
  const isListed = async (): Promise<boolean> => {
    const { output } = await site.shell(id, `${scriptOf(step)}\n${scriptOf("list")}`, { SERVERS });
    return [...new Set(output.match(/(?<=^server\.)\d+/gm))].join() === after.join();
  };
  await until(`the members are ${after.join()}`, isListed, TIMEOUT);
  if (step === "remove") await site.ensemble.member(id).stop();
  await site.settle();
  return after;
}

export const PROCEDURES: Readonly<Record<string, Procedure>> = {
  // The runbook's restore, if one voter cannot be reached. With the default settings, the next two work as well.
  "seed-quorum": {
    withSamples: true,
    volumes: ["empty"],
    current: [1, 2],
    others: [3],
    async history(site) {
      await goOn(site, []);
      for (const id of [1, 2]) await site.seed(id, "backup");
    },
  },
  // With older volumes, each of the three has lost data. Empty ones form a new ensemble with the seeded member.
  seed: {
    current: [1],
    others: [2, 3],
    losesQuorum: "older",
    async history(site) {
      await goOn(site, [2, 3]);
      await site.seed(1, "backup");
    },
  },
  // The older volumes are those of an earlier clone, whose third member has lost its data to the new backup.
  clone: {
    settings: RECONFIG,
    current: [4],
    others: [5, 6],
    losesQuorum: "older",
    async history(site) {
      await goOn(site, []);
      site.configure([4, 5, 6]);
      for (const id of [4, 5, 6]) await site.seed(id, "older");
      await site.epoch([4, 5, 6]);
      site.configure([4, 5, 6]);
      await site.seed(4, "backup");
    },
  },
  replace: { withSamples: true, current: [1, 2], others: [3], history: (site) => goOn(site, [3]) },
  // Members 1 and 2 serve until their restart. Member 3 was removed earlier.
  "grow-static": {
    withSamples: true,
    current: [1, 2],
    others: [3],
    async history(site) {
      site.configure([1, 2]);
      await site.epoch([1, 2], "late");
    },
    async begin(site) {
      await site.serve([1, 2]);
      site.configure(THREE);
    },
  },
  "shrink-static": {
    current: [1],
    others: [2],
    losesQuorum: "empty",
    async history(site) {
      await site.epoch([1, 3], "late");
      site.configure([1, 2]);
    },
  },
  "grow-reconfig": {
    withSamples: true,
    settings: RECONFIG,
    current: [1, 2],
    others: [3],
    async history(site) {
      await site.serve(THREE);
      await site.epoch(await reconfig(site, "remove", 3, [1, 2]), "late");
      site.configure([3], THREE);
    },
    finish: (site) => reconfig(site, "add", 3, THREE),
  },
  "shrink-reconfig": {
    withSamples: true,
    settings: RECONFIG,
    current: [1, 2],
    others: [3],
    history: (site) => goOn(site, [3]),
    finish: (site) => reconfig(site, "remove", 2, [1, 3]),
  },
  "lost-quorum": {
    withSamples: true,
    current: [1],
    others: [2, 3],
    losesQuorum: "empty",
    history: (site) => goOn(site, [2, 3]),
  },
  // The new ensemble began empty or from an older backup, and has writes of its own. So no tree can have all writes.
  "new-ensemble": {
    settings: NO_WAIT,
    current: [1],
    others: [2, 3],
    history: (site) => goOn(site, [2, 3], ["late", "later", "latest"]),
    async diverge(site, volumes) {
      if (volumes === "older") for (const id of [2, 3]) await site.seed(id, "older");
      await site.epoch([2, 3], "new");
    },
  },
  "three-one-three": {
    current: [1],
    others: [2, 3],
    async history(site) {
      site.configure([1]);
      for (const label of ["late", "later", "latest"]) await site.epoch([1], label);
      site.configure(THREE);
    },
  },
};
