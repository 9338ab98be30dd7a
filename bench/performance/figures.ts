/** Reads the figures that `compare.sh -o` has written. */
export const SIDES = ["Vivarium", "Apache, tuned", "Apache, default"] as const;
export type Side = (typeof SIDES)[number];

export class Figures {
  readonly #rows: readonly (readonly string[])[];
  /** Those of the run, in the order of its letters. */
  readonly sides: readonly Side[];

  constructor(text: string, sides: readonly Side[]) {
    this.sides = sides;
    this.#rows = text.split("\n").map((line) => line.split("\t"));
  }

  /** One value for each round. */
  rounds(workload: string, side: Side, key: string): number[] {
    const letter = "ABC"[this.sides.indexOf(side)];
    const rows = this.#rows.filter((row) => row[1] === workload && row[3] === letter && row[5] === key);
    if (rows.length === 0) throw new Error(`The run has no ${key} of ${side} for ${workload}.`);
    return rows.map((row) => Number(row[6]));
  }

  median(workload: string, side: Side, key: string): number {
    return medianOf(this.rounds(workload, side, key));
  }

  /** Of Vivarium to the peer. The median of the rounds' ratios cancels a drift of the machine. */
  ratio(workload: string, peer: Side, key: string): number {
    const apache = this.rounds(workload, peer, key);
    return medianOf(this.rounds(workload, "Vivarium", key).map((value, round) => value / (apache[round] ?? NaN)));
  }
}

function medianOf(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = sorted.slice(Math.ceil(sorted.length / 2) - 1, Math.floor(sorted.length / 2) + 1);
  return middle.reduce((sum, value) => sum + value) / middle.length;
}
