/** The reference of the invariants. */
import type { Invariant, InvariantId } from "../../../sim/base/invariants.ts";
import { invariantOf, INVARIANTS } from "../../../sim/base/invariants.ts";
import { table } from "./markdown.ts";

/** The guarantees of docs/start/concepts.md, with the invariants that check each. */
const GUARANTEES: Readonly<Record<string, readonly InvariantId[]>> = {
  "Linearizable writes": ["C1"],
  Atomicity: ["C7", "data model"],
  "Client order": ["C2"],
  "A single system image": ["I6", "C3", "C4"],
  Durability: ["D1"],
  "Fresh reads after `sync`": ["C6"],
  Timeliness: ["C8"],
  "Ordered watches": ["W2", "W5", "W7", "W10", "W11"],
  "Sessions and ephemeral nodes": ["E1", "E2", "E3", "S1"],
  Availability: ["L1", "L3", "L7"],
};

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

export const INVARIANT_PARTS = {
  "guarantee-invariants": () => {
    const rows = Object.entries(GUARANTEES).flatMap(([guarantee, ids]) =>
      ids.map((id) => [...rowOf(invariantOf(id)!), guarantee]),
    );
    return table([...HEAD, "Guarantee"], rows);
  },
  "other-invariants": () => {
    const listed = Object.values(GUARANTEES).flat();
    const others = INVARIANTS.filter(({ id }) => !listed.includes(id)).sort(byId);
    const sections = Object.entries(AREAS).map(([area, pattern]) => {
      const rows = others.filter(({ id }) => pattern.test(id)).map(rowOf);
      return `### ${area}\n\n${table(HEAD, rows)}`;
    });
    return sections.join("\n\n");
  },
};
