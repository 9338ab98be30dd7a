// The grid's output: a row for each result of measure.mjs, and a summary.

export class Table {
  #builds;
  #nameWidth;

  /** `builds` are the titles of the columns, and `names` those of the rows. */
  constructor(builds, names) {
    this.#builds = builds;
    this.#nameWidth = Math.max(...names.map((name) => name.length));
  }

  header(title) {
    return this.#row(title, this.#builds);
  }

  cell({ name, verdict, first, fresh, failures }) {
    const counts = ({ found, of }) => found.map((count) => `${count}/${of}`);
    const rows = [this.#row(name, counts(first), fresh === undefined ? "" : "suspect")];
    if (fresh !== undefined)
      rows.push(this.#row("  fresh seeds", counts(fresh), verdict === "worse" ? "WORSE" : "not worse"));
    return [...rows, ...this.#failures(failures)].join("\n");
  }

  twin({ name, seconds, failures }) {
    const times = seconds.map((time) => (time === undefined ? "FAILS" : `${time.toFixed(2)} s`));
    return [this.#row(name, times), ...this.#failures(failures)].join("\n");
  }

  summary(cells, twins) {
    const suspect = cells.filter(({ verdict }) => verdict !== "ok");
    const worse = cells.filter(({ verdict }) => verdict === "worse");
    const otherFailures = cells.flatMap(({ failures }) => failures);
    const failing = twins.filter(failsHere);
    return [
      `cells: ${cells.length}, suspect: ${suspect.length}, worse: ${worse.length}, other failures: ${otherFailures.length}`,
      ...worse.map(({ name }) => `  worse: ${name}`),
      `twins: ${twins.length}, failing in this build: ${failing.length}`,
      ...failing.map(({ name }) => `  fails: ${name}`),
      ...[...this.#builds.keys()].slice(1).flatMap((build) => this.#cpuRatio(twins, build)),
    ].join("\n");
  }

  /** A failing search ends early, so only twins that pass in both builds count. */
  #cpuRatio(twins, other) {
    const passing = twins.filter(({ seconds }) => seconds[0] !== undefined && seconds[other] !== undefined);
    if (passing.length === 0) return [];
    const total = (build) => passing.reduce((sum, { seconds }) => sum + seconds[build], 0);
    const ratio = (total(0) / total(other)).toFixed(2);
    const basis = `${total(0).toFixed(1)} s against ${total(other).toFixed(1)} s, twins: ${passing.length}`;
    return [`CPU time relative to ${this.#builds[other]}: ${ratio} (${basis})`];
  }

  #failures(failures) {
    return failures.map(
      ({ build, seed, reason }) => `  ! ${this.#builds[build]}, seed ${seed}: ${reason.split("\n")[0]}`,
    );
  }

  #row(name, values, note = "") {
    const columns = values.map((value, build) => value.padStart(Math.max(8, this.#builds[build].length)));
    return [name.padEnd(this.#nameWidth), ...columns, note].join("  ").trimEnd();
  }
}

export const failsHere = (twin) => twin.seconds[0] === undefined;
