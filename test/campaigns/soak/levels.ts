/** Decides whether a member's use of resources has levelled off. */

export type Usage = Readonly<Record<keyof typeof CEILINGS, number>>;

/** The most that is allowed in the last third of a run, from the level in the second. The first third warms up. */
const CEILINGS = {
  // A leader has one connection more than a follower, and the client moves between the members.
  openFiles: (level: number) => level + 3,
  removedButOpen: () => 0,
  // The number of txns between two snapshots is random.
  diskKiB: (level: number) => level * 1.3,
  residentKiB: (level: number) => level * 1.1,
};

const median = (values: readonly number[]): number => values.toSorted((a, b) => a - b)[values.length >> 1]!;

/** The median of each resource in each third of the samples. */
export function levelsOf(samples: readonly Usage[]): { name: string; thirds: number[]; isLevel: boolean }[] {
  return Object.entries(CEILINGS).map(([name, ceiling]) => {
    const values = samples.map((sample) => sample[name as keyof Usage]);
    const thirds = [0, 1, 2].map((i) => median(values.slice((i * values.length) / 3, ((i + 1) * values.length) / 3)));
    return { name, thirds, isLevel: thirds[2]! <= ceiling(thirds[1]!) };
  });
}
