/** The reference of the invariants. */
import { anchorOf } from "../../../core/base/manual.ts";
import type { Guarantee, Limit } from "../../../sim/base/guarantees.ts";
import { COMMON_LIMITS, GUARANTEES } from "../../../sim/base/guarantees.ts";
import type { Invariant } from "../../../sim/base/invariants.ts";
import { invariantOf, INVARIANTS } from "../../../sim/base/invariants.ts";
import { table } from "./markdown.ts";

/** The headings of the other invariants, with a pattern for their ids. */
const AREAS: Readonly<Record<string, RegExp>> = {
  Replication: /^[ZIAQ]/,
  Durability: /^D/,
  "Repair and restore": /^[RB]|^H6$/,
  Files: /^F/,
  "The client library": /^K/,
  Liveness: /^L/,
  "An operator's procedures": /^H(?!6$)/,
  "Probes and internal state": /^[PV]/,
};

const HEAD = ["Id", "Name", "Rule"];
const rowOf = ({ id, name, holds }: Invariant): string[] => [id, name, holds];
const numberOf = ({ id }: Invariant): number => Number(id.slice(1));
const byId = (a: Invariant, b: Invariant): number =>
  a.id.charCodeAt(0) - b.id.charCodeAt(0) || numberOf(a) - numberOf(b);

const listOf = (limits: readonly Limit[]): string =>
  limits.map(({ title, text }) => `- **${title}.** ${text}`).join("\n");

function sectionOf({ name, promise, invariants, limits }: Guarantee, i: number): string {
  const rows = invariants.map((id) => rowOf(invariantOf(id)!));
  const own =
    limits.length > 0 ? `Its limits are:\n\n${listOf(limits)}` : "It has only the [common limits](#common-limits).";
  return [`### ${i + 1}. ${name}`, promise, table(HEAD, rows), own].join("\n\n");
}

function itemOf({ name, promise }: Guarantee, i: number): string {
  const anchor = anchorOf(`${i + 1}. ${name}`);
  return `${i + 1}. **[${name}](docs/reference/invariants.md#${anchor}).** ${promise}`;
}

export const INVARIANT_PARTS = {
  guarantees: () => GUARANTEES.map(itemOf).join("\n"),
  "common-limits": () => listOf(COMMON_LIMITS),
  "guarantee-invariants": () => GUARANTEES.map(sectionOf).join("\n\n"),
  "other-invariants": () => {
    const listed = GUARANTEES.flatMap(({ invariants }) => invariants);
    const others = INVARIANTS.filter(({ id }) => !listed.includes(id)).sort(byId);
    const sections = Object.entries(AREAS).map(([area, pattern]) => {
      const rows = others.filter(({ id }) => pattern.test(id)).map(rowOf);
      return `### ${area}\n\n${table(HEAD, rows)}`;
    });
    return sections.join("\n\n");
  },
};
