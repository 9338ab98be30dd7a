/** Gives one check to many mutations at once. Most mutations that have passed their cheapest checks pass the others too. */

export interface Trials<T> {
  /** Runs the check with all these mutations. Returns those that changed a value, or undefined if the check fails. */
  readonly together: (group: readonly T[]) => Promise<readonly T[] | undefined>;
  /** Runs the check with one mutation, and records the outcome. Only this can catch a mutation. */
  readonly alone: (mutation: T) => Promise<void>;
  readonly passed: (mutation: T) => void;
  readonly isOver: () => boolean;
}

/** Returns the mutations with which a group failed. Two guards can stand in for each other, so each may pass alone. */
export async function tryTogether<T>(mutations: readonly T[], trials: Trials<T>): Promise<T[]> {
  const suspects: T[] = [];
  for (let rest = mutations; rest.length > 0 && !trials.isOver();) {
    // Bisect for the longest beginning that passes. A mutation that was hidden behind another one stays for the next run.
    let [good, bad] = [0, rest.length + 1];
    let passed: readonly T[] = [];
    for (let count = rest.length; rest.length > 1 && count > good; count = (good + bad) >> 1) {
      const changed = await trials.together(rest.slice(0, count));
      if (changed) [good, passed] = [count, changed];
      else bad = count;
    }
    const single = rest[good] ?? (passed.length === 0 ? rest[0] : undefined);
    if (single !== undefined) await trials.alone(single);
    if (bad <= rest.length) suspects.push(rest[good]!);
    passed.forEach(trials.passed);
    rest = rest.filter((one) => one !== single && !passed.includes(one));
  }
  return suspects;
}
