/** Describes the plan of an import: as a summary, as a list of every conflict, and as JSON. */
import { parentPath } from "../../core/tree/paths.ts";
import { plural } from "../../sim/base/text.ts";
import { isSequential, sequenceOf } from "./displaced.ts";
import { fullPath } from "./live.ts";
import type { Advance, Compared, Plan } from "./plan.ts";
import { planOfRenumbered } from "./planning.ts";

const EXAMPLES = 3;
const DISPLACED_FATES = {
  renumber: "will come back under new numbers",
  skip: "will be left out",
  fail: "will stay LOST (-counters -renumber brings them back, and -skip displaced gives them up)",
};
const DOUBTFUL_FATES = { create: ", and will be created", skip: ", and will be left out", fail: "" };

type Paths = readonly (string | { readonly path: string } | Compared)[];
const pathOf = (item: Paths[number]): string =>
  typeof item === "string" ? item : "node" in item ? item.node.path : item.path;

/** One conflict, and what the import does about it. */
interface Entry {
  readonly kind: string;
  readonly action: string;
  readonly path: string;
  readonly from?: number;
  readonly to?: number | string;
}

export function namesOf(chroot: string, paths: Paths, most: number = EXAMPLES): string {
  const names = paths.slice(0, most).map((item) => fullPath(chroot, pathOf(item)));
  return `${names.join(", ")}${paths.length > most ? ", ..." : ""}`;
}

export class Preview {
  readonly #plan: Plan;
  readonly #chroot: string;
  readonly #hasJournal: boolean;
  /** With those of the nodes that will be renumbered. */
  readonly #behind: Record<"counters" | "versions", Advance[]>;
  readonly #displaced: keyof typeof DISPLACED_FATES;

  constructor(plan: Plan, chroot: string, hasJournal: boolean) {
    const later = planOfRenumbered(plan);
    this.#plan = plan;
    this.#chroot = chroot;
    this.#hasJournal = hasJournal;
    this.#behind = { counters: [...plan.counters, ...later.counters], versions: [...plan.versions, ...later.versions] };
    this.#displaced = plan.choices.displaced === "overwrite" ? "fail" : plan.choices.displaced;
  }

  get hasWork(): boolean {
    for (const { action } of this.entries()) if (!["keep", "skip", "fail"].includes(action)) return true;
    return false;
  }

  *entries(): Generator<Entry> {
    const plan = this.#plan;
    const { choices, unchecked } = plan;
    for (const { path } of plan.missing) yield { kind: "missing", action: choices.creates ? "create" : "skip", path };
    for (const one of plan.differing) {
      const { path } = one.node;
      if (one.hasOtherData ?? choices.data)
        yield {
          kind: one.isDisplaced ? "displaced" : "data",
          action: plan.replacesData(one) ? "replace" : "keep",
          path,
        };
      if (one.hasOtherAcl) yield { kind: "acl", action: plan.replacesAcl(one) ? "replace" : "keep", path };
    }
    for (const { path: root, nodes } of plan.displaced)
      for (const { path } of nodes)
        yield { kind: "displaced", action: unchecked.has(root) ? "fail" : this.#displaced, path };
    for (const path of plan.ambiguous) yield { kind: "ambiguous", action: "keep", path };
    for (const path of plan.newer) yield { kind: "newer", action: choices.newer, path };
    for (const path of plan.passed) yield { kind: "passed", action: choices.newer, path };
    for (const path of plan.consumed) yield { kind: "consumed", action: "skip", path };
    for (const path of plan.doubtful) yield { kind: "doubtful", action: choices.doubtful, path };
    for (const [path, to] of plan.copies) yield { kind: "renumbered", action: "keep", path, to };
    for (const kind of ["counters", "versions"] as const) {
      for (const one of this.#behind[kind]) {
        const asked = plan.isOverLimit(one) ? (choices.skipsOverLimit ? "skip" : "fail") : "advance";
        yield {
          kind: kind.slice(0, -1),
          action: choices[kind] ? asked : "keep",
          path: one.path,
          from: one.next,
          to: one.wanted,
        };
      }
    }
    for (const path of plan.farNames) yield { kind: "counter", action: "skip", path };
    for (const path of plan.restarted) yield { kind: "recreated", action: "keep", path };
    for (const { path } of plan.unfinished) yield { kind: "unfinished", action: "finish", path };
    for (const path of plan.unreadable.map(pathOf))
      yield { kind: "unreadable", action: unchecked.has(path) ? "fail" : "keep", path };
    for (const kind of ["ephemeral", "reserved"] as const)
      for (const path of plan[kind]) yield { kind, action: "skip", path };
  }

  *list(): Generator<string> {
    for (const { kind, action, path, from, to } of this.entries()) {
      const change =
        typeof to === "string" ? ` as ${fullPath(this.#chroot, to)}` : to === undefined ? "" : ` from ${from} to ${to}`;
      yield `${kind.padEnd(10)} ${action.padEnd(8)} ${fullPath(this.#chroot, path)}${change}`;
    }
  }

  json(): object {
    const { missing, same, differing, displaced, unreadable, ephemeral, reserved } = this.#plan;
    return {
      chroot: this.#chroot,
      missing: missing.length,
      same,
      differing: differing.length,
      displaced: displaced.length,
      newer: this.#plan.newer.length,
      consumed: this.#plan.consumed.size,
      doubtful: this.#plan.doubtful.size,
      unreadable: unreadable.length,
      ephemeral: ephemeral.length,
      reserved: reserved.length,
      ...this.#behind,
      advanceWrites: this.#writes("counters") + this.#writes("versions"),
    };
  }

  summary(): string[] {
    const plan = this.#plan;
    const { choices, missing, differing, guarded, same } = plan;
    const rows: [Paths, string][] = [
      [missing, `missing, and will be ${choices.creates ? "created" : "left out"}`],
      [
        differing.filter((one) => !one.isDisplaced && plan.replacesData(one)),
        "with other data, which will be OVERWRITTEN",
      ],
      [
        differing.filter((one) => one.hasOtherData === true && !plan.replacesData(one)),
        `with other data, which will be kept (${choices.data ? "they are ephemeral" : "-data replaces it"})`,
      ],
      [differing.filter((one) => plan.replacesAcl(one)), "with another ACL, which will be REPLACED"],
      [
        differing.filter((one) => one.hasOtherAcl === true && !plan.replacesAcl(one)),
        `with another ACL, which will be kept (${choices.acls ? "they are ephemeral, or were never deleted" : "-acls replaces it"})`,
      ],
      [
        differing.filter((one) => one.isDisplaced),
        "displaced by newer nodes, which will be OVERWRITTEN (-counters -renumber keeps both)",
      ],
      [plan.displaced, `displaced by newer nodes with the same names, and ${DISPLACED_FATES[this.#displaced]}`],
      [
        plan.newer,
        `newer, with reused numbers${choices.newer === "append" ? ", and will be MOVED behind the restored nodes" : ""}`,
      ],
      [[...plan.copies.values()].filter((path) => !plan.consumed.has(path)), "renumbered by an earlier import"],
      [[...plan.consumed], "deleted by a client after an earlier import, and will be left out"],
      [[...plan.doubtful], `perhaps consumed after an earlier import${DOUBTFUL_FATES[choices.doubtful]}`],
      [plan.unreadable, "whose data this client may not read"],
      [[...plan.unchecked], "for which the import will FAIL, because this client may not read enough to compare them"],
      [plan.unfinished, "left by an interrupted import, and will get their final ACL"],
      [plan.ephemeral, "ephemeral, which only their clients can create again"],
      [
        plan.farNames,
        `with a child whose number is over ${choices.limit} ahead of the sequence counter, which stays behind`,
      ],
      [plan.reserved, "in /zookeeper, and will be left out"],
    ];
    const lines = rows
      .filter(([paths]) => paths.length > 0)
      .map(([paths, text]) => `  ${paths.length} ${text}: ${this.#names(paths)}`);
    if (same > 0) lines.push(`  ${same} already there, with the same data and ACL`);
    if (choices.creates && missing.length > 0)
      lines.push(`The created nodes get new ${choices.versions ? "" : "versions, "}zxids and times.`);
    if (guarded.size > 0)
      lines.push(
        `Until the import ends, ${plural(guarded.size, "restricted node")} will also admit this client's identity, or its IP address if it has none.`,
      );
    return [...lines, ...this.#advancing("counters"), ...this.#advancing("versions"), ...this.#warnings()];
  }

  #advancing(kind: "counters" | "versions"): string[] {
    const { choices } = this.#plan;
    if (!choices[kind]) return [];
    const noun = kind === "counters" ? "sequence counter" : "version";
    const near = this.#behind[kind].filter((one) => !this.#plan.isOverLimit(one));
    const far = this.#behind[kind].filter((one) => this.#plan.isOverLimit(one));
    const most = far.reduce((steps, { wanted, next }) => Math.max(steps, wanted - next), 0);
    const lines: string[] = [];
    if (near.length > 0)
      lines.push(
        `Advancing ${plural(near.length, noun)} takes ${plural(this.#writes(kind), "write")}: ${this.#names(near)}`,
      );
    if (far.length > 0)
      lines.push(
        `${plural(far.length, noun)} will stay BEHIND, because the limit is ${plural(choices.limit, "step")} for each (-limit ${most} is enough): ${this.#names(far)}`,
      );
    return lines;
  }

  #warnings(): string[] {
    const { choices, counters, restarted, displaced, differing, missing, recorded, newer, ambiguous } = this.#plan;
    const lines: string[] = [];
    const [first] = counters;
    if (first !== undefined && !choices.counters)
      lines.push(
        `Warning: ${plural(counters.length, "sequence counter")} will be lower than before (${this.#names(counters)}). ${this.#names([first])} has given out the number ${first.wanted - 1}, and its next sequential node would get ${first.next}. An application that gets a number twice can lose data. To prevent that, add -counters.`,
      );
    const isInUse = restarted.length > 0 && choices.creates && this.hasWork;
    if (isInUse && choices.newer === "warn")
      lines.push(
        `Warning: ${plural(restarted.length, "parent")} may have given out numbers twice, after being created again (${this.#names(restarted)}). A reader that goes on from its position before the deletion would SKIP the newer nodes. With -counters -renumber, the import names them and lets you choose.`,
      );
    const parents = new Set(isInUse && !this.#hasJournal ? restarted : []);
    const doubtful = (isInUse ? [...missing, ...displaced.map(({ nodes }) => nodes[0]!)] : []).filter(
      (node) => parents.has(parentPath(node.path)) && isSequential(node, recorded.get(parentPath(node.path))),
    );
    if (doubtful.length > 0)
      lines.push(
        `This file has no journal of an earlier import. If another copy of it was imported, the application may already have consumed or rewritten ${plural(doubtful.length, "sequential node")} (${this.#names(doubtful)}). In that case, repeat the import with that copy.`,
      );
    if (ambiguous.length > 0)
      lines.push(
        `Warning: ${plural(ambiguous.length, "sequential node")} with the exported name and data will count as restored (${this.#names(ambiguous)}). Unless an earlier import has created them, they are newer nodes, and the exported ones do not come back.`,
      );
    const reordered = choices.newer === "append" ? this.#reordered() : [];
    if (reordered.length > 0)
      lines.push(
        `Warning: the ORDER of the exported children of ${this.#names(reordered)} will change. Those that get new numbers come after later ones that keep theirs.`,
      );
    const opened = differing.filter(
      (one) => one.hasNarrowerAcl === true && !one.isOriginal && this.#plan.replacesAcl(one),
    );
    if (opened.length > 0)
      lines.push(
        `Warning: ${plural(opened.length, "node")} that a client has created again will get a WIDER ACL than now (${this.#names(opened)}).`,
      );
    if (
      isInUse ||
      newer.length > 0 ||
      this.#writes("counters") + this.#writes("versions") > 0 ||
      (choices.displaced === "renumber" && displaced.length > 0)
    )
      lines.push(
        "Stop the application first. Until the import ends, it can get numbers that it has had before, and its watches fire.",
      );
    return lines;
  }

  /** The parents with a displaced child that came before one that stays in place. */
  #reordered(): string[] {
    const { displaced, restored } = this.#plan;
    const lowest = new Map<string, number>();
    for (const { path } of displaced)
      lowest.set(parentPath(path), Math.min(sequenceOf(path), lowest.get(parentPath(path)) ?? Infinity));
    const parents = new Set<string>();
    for (const path of restored)
      if (sequenceOf(path) > (lowest.get(parentPath(path)) ?? Infinity)) parents.add(parentPath(path));
    return [...parents];
  }

  /** A step of a counter is a create and a delete. */
  #writes(kind: "counters" | "versions"): number {
    const near = this.#plan.choices[kind] ? this.#behind[kind].filter((one) => !this.#plan.isOverLimit(one)) : [];
    return (kind === "counters" ? 2 : 1) * near.reduce((sum, { wanted, next }) => sum + wanted - next, 0);
  }

  #names(paths: Paths): string {
    return namesOf(this.#chroot, paths);
  }
}
