/** Converts a history that `vivarium check` has checked to the data of a diagram, with one lane per process. */
import type { AnyModel } from "../../check/models/table.ts";
import type { History, Operation, Verdict } from "../../check/index.ts";
import { summarize } from "../../check/verdict.ts";
import type { Item, Recording } from "../recording.ts";
import { willAllocate } from "../../check/memory.ts";
import { ITEMS_MAX } from "../recording.ts";

const PREFIX_SHOWN = 4;
/** Jepsen numbers a new process after every timeout. Beyond this many, those far from the violation share a lane. */
const LANES_MAX = 24;

export function recordHistory(title: string, { operations }: History, model: AnyModel, verdict: Verdict): Recording {
  willAllocate(256 * operations.length);
  // A model may check rewritten copies of the operations, so they are matched by value.
  const key = ({ process, called, returned }: Operation): string => `${process} ${called} ${returned}`;
  const last = operations.reduce(
    (max, { called, returned }) => Math.max(max, returned === Infinity ? called : returned),
    -Infinity,
  );
  const violation = verdict.kind === "violation" ? verdict : undefined;
  const culprit = violation?.operation;
  const order = verdict.kind === "linearizable" ? verdict.order : (violation?.prefix ?? []);
  const places = new Map(order.map((operation, i) => [key(operation), i + 1]));
  const steps = culprit === undefined ? [] : [culprit, ...order.slice(-PREFIX_SHOWN)];
  const causes = new Map<string, "step" | "related">(violation?.concurrent?.map((one) => [key(one), "related"]));
  for (const one of steps) causes.set(key(one), "step");
  const distance = ({ called }: Operation): number => Math.abs(called - (culprit?.called ?? 0));
  const nearest = new Set(
    [...steps, ...operations.toSorted((a, b) => distance(a) - distance(b))].map(({ process }) => String(process)),
  );
  const shown = [...nearest].slice(0, LANES_MAX).sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
  const items = operations.map((operation): Item => {
    willAllocate(512);
    const { process, called, returned } = operation;
    const place = places.get(key(operation));
    const cause = causes.get(key(operation));
    const isCulprit = culprit !== undefined && key(culprit) === key(operation);
    const note = isCulprit
      ? " (fits no order)"
      : place
        ? ` (#${place} in the order)`
        : returned === Infinity
          ? " (no reply)"
          : "";
    const tone = isCulprit ? "bad" : returned === Infinity ? "warn" : place ? undefined : "idle";
    const lane = shown.includes(String(process)) ? `process ${process}` : "others";
    return {
      kind: "operation",
      lane,
      at: called,
      end: Math.min(returned, last),
      label: summarize(operation, model) + note,
      ...(tone && { tone }),
      ...(cause && { cause }),
    };
  });
  // The page has several copies of the labels that it shows.
  willAllocate(items.slice(0, ITEMS_MAX).reduce((bytes, { label }) => bytes + 8 * (label.length + 100), 0));
  return {
    title,
    unitless: true,
    lanes: [...shown.map((process) => `process ${process}`), ...(nearest.size > LANES_MAX ? ["others"] : [])],
    items,
    verdict: [
      violation?.explanation ?? (verdict.kind === "linearizable" ? "The history is linearizable." : "Undecided."),
    ],
    notes:
      verdict.kind === "undecided"
        ? [
            `The search gave up after ${verdict.steps} steps; ${verdict.outOfMemory ? "a larger heap" : "--steps"} allows more.`,
          ]
        : [],
    violation: culprit && {
      at: Math.min(culprit.returned, last),
      title: "linearizability",
      what: `No valid order explains process ${culprit.process}: ${summarize(culprit, model)}`,
    },
  };
}
