/** Reads the figures that `compare.sh -o` has written, with Apache as side A and this checkout as side B. */
export const SIDES = ["Vivarium", "Apache"] as const;
export type Side = (typeof SIDES)[number];

export class Figures {
  readonly #rows: readonly (readonly string[])[];

  constructor(text: string) {
    this.#rows = text.split("\n").map((line) => line.split("\t"));
  }

  /** One value for each round. */
  rounds(workload: string, side: Side, key: string): number[] {
    const letter = side === "Apache" ? "A" : "B";
    const rows = this.#rows.filter((row) => row[1] === workload && row[3] === letter && row[5] === key);
    if (rows.length === 0) throw new Error(`The run has no ${key} of ${side} for ${workload}.`);
    return rows.map((row) => Number(row[6]));
  }

  median(workload: string, side: Side, key: string): number {
    return medianOf(this.rounds(workload, side, key));
  }

  /** Of Vivarium to Apache. The median of the rounds' ratios cancels a drift of the machine. */
  ratio(workload: string, key: string): number {
    const apache = this.rounds(workload, "Apache", key);
    return medianOf(this.rounds(workload, "Vivarium", key).map((value, round) => value / (apache[round] ?? NaN)));
  }
}

function medianOf(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = sorted.slice(Math.ceil(sorted.length / 2) - 1, Math.floor(sorted.length / 2) + 1);
  return middle.reduce((sum, value) => sum + value) / middle.length;
}
