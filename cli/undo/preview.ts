/** Describes the plan of an import: as a summary, as a list of every conflict, and as JSON. */
import { plural } from "../../sim/base/text.ts";
import type { Import } from "./outcome.ts";
import { fullPath, namesOf } from "./paths.ts";
import type { Advance, Plan } from "./plan.ts";
import { stepsOf } from "./plan.ts";
import { planOfRenumbered } from "./planning.ts";
import type { Row } from "./table.ts";
import { ALL_ROWS, DISPLACED, isWrite, QUESTIONS, ROWS, rowsOf } from "./table.ts";
import { warningsOf } from "./warnings.ts";

const NAMED_IN_QUESTION = 20;

type Entry = { kind: string; action: string; path: string; from?: number; to?: number | string };

export class Preview {
  readonly hasWork: boolean;
  readonly #run: Import;
  readonly #later: Plan;
  /** A step of a counter is a create and a delete. */
  readonly #advanceWrites: number;

  constructor(run: Import) {
    this.#run = run;
    this.#later = planOfRenumbered(run.plan);
    this.hasWork = this.#of(...ALL_ROWS.filter(isWrite)).length > 0;
    const steps = (row: Row): number => this.#of(row).reduce((sum, one) => sum + stepsOf(one), 0);
    this.#advanceWrites = 2 * steps("counter advance") + steps("version advance");
  }

  *entries(): Generator<Entry> {
    const { copies, subtrees } = this.#run.plan;
    for (const row of ALL_ROWS) {
      const [kind, action] = row.split(" ") as [string, string];
      for (const item of this.#of(row)) {
        const entry = { kind, action, path: item.path };
        if ("wanted" in item) yield { ...entry, from: item.next, to: item.wanted };
        else if (DISPLACED.includes(row)) for (const { path } of subtrees.get(item.path)!) yield { ...entry, path };
        else yield kind === "renumbered" ? { ...entry, to: copies.get(item.path)! } : entry;
      }
    }
  }

  *list(): Generator<string> {
    const { chroot } = this.#run.zk;
    for (const { kind, action, path, from, to } of this.entries()) {
      const change = typeof to === "string" ? ` as ${fullPath(chroot, to)}` : ` from ${from} to ${to}`;
      yield `${kind.padEnd(10)} ${action.padEnd(8)} ${fullPath(chroot, path)}${to === undefined ? "" : change}`;
    }
  }

  json(): object {
    const counted = ["missing", "newer", "consumed", "doubtful", "unreadable", "ephemeral", "reserved"];
    return {
      chroot: this.#run.zk.chroot,
      ...Object.fromEntries(counted.map((kind) => [kind, this.#of(...rowsOf(kind)).length])),
      same: this.#run.plan.same,
      differing: new Set(this.#of(...rowsOf("data"), ...rowsOf("acl"), "displaced replace")).size,
      displaced: this.#of(...DISPLACED).length,
      counters: this.#of(...rowsOf("counter")).filter(stepsOf),
      versions: this.#of(...rowsOf("version")),
      advanceWrites: this.#advanceWrites,
    };
  }

  summary(): string[] {
    const { zk, plan } = this.#run;
    const lines = ALL_ROWS.map((row) => ({ text: ROWS[row], items: this.#of(row) }))
      .filter(({ text, items }) => text !== "" && items.length > 0)
      .map(({ text, items }) => `  ${items.length} ${text}: ${namesOf(zk.chroot, items)}`);
    if (plan.same > 0) lines.push(`  ${plan.same} already as exported`);
    return [...lines, ...warningsOf(this.#run, this.hasWork, this.#advanceWrites)];
  }

  questions(): string[] {
    return QUESTIONS.flatMap(({ rows, about, advice }) => {
      const items = this.#of(...rows);
      if (items.length === 0) return [];
      const names = namesOf(this.#run.zk.chroot, items, NAMED_IN_QUESTION);
      return [`Choose for ${plural(items.length, "node")} ${about}: ${names}`, ...advice].join("\n  ");
    });
  }

  #of(...rows: readonly Row[]): (Advance | { readonly path: string })[] {
    return this.#run.plan.of(...rows).concat(this.#later.of(...rows));
  }
}
