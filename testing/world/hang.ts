/** Describes what an unfinished process waits for, for the report of a test that hangs. */
import { SimulatedBackend } from "../backend/simulated.ts";
import type { SimulatedProcess } from "../process/simulated-process.ts";
import { TEST } from "../process/simulated-process.ts";
import type { RunView } from "../state/run-view.ts";

const LISTED_MAX = 5;

export function describeHang(runner: RunView, { name, actor, failure }: SimulatedProcess): string {
  const watches = runner.backend instanceof SimulatedBackend ? runner.watches(name) : [];
  const waits = [...new Set([...watches.map(({ kind, path }) => `a ${kind} watch on ${path}`), ...actor!.waitsFor])];
  if (waits.length > LISTED_MAX) waits.splice(LISTED_MAX, Infinity, `${waits.length - LISTED_MAX} more`);
  const details = failure === undefined ? [] : [`restarted after ${failure}`];
  const last = [...actor!.clients].at(-1);
  if (last?.over) details.push(`its client is ${last.state}`);
  if (!actor!.alive) details.push("is down");
  else
    details.push(`waits for ${waits.join(", ") || "a promise, with no timer or connection of its own to settle it"}`);
  if (actor!.acceptors.size > 0) details.push("a service that never finishes needs daemon: true");
  return `${name === TEST ? "the test" : name} (${details.join("; ")})`;
}
