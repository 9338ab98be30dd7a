/** Words the finding for an error that a restart has hidden, and recognizes that error again in a replay. */
import { describeError, isError, ProcessExit } from "../base/errors.ts";
import { placeIn } from "../runtime/origin.ts";
import { kindOfText } from "../runtime/points.ts";
import { warning } from "../warnings/warning.ts";
import type { ReplayStop, Warning } from "../warnings/warning.ts";

/** The property of a saved run that shows such an error. */
export const EXPLAINED = "every error is explained";

interface HiddenError {
  readonly process: string;
  readonly role: string;
  readonly thrown: unknown;
  /** The part of `thrown` that no fault is known to explain. */
  readonly culprit: unknown;
  /** When it died, as in "40 ms after its session expired". Undefined in a run without faults. */
  readonly facts: string | undefined;
}

export function describeHidden({
  process,
  role,
  thrown,
  culprit,
  facts,
}: HiddenError): Warning & { readonly stop: ReplayStop } {
  const error = describeWithin(thrown, culprit);
  const place = [culprit, thrown].map((one) => placeIn(isError(one) ? (one.stack ?? "") : "")).find(Boolean);
  const when = facts === undefined ? "without any fault, and restartAfter hid it" : `${facts}, and was restarted`;
  const id = thrown instanceof ProcessExit ? "hidden-exit" : facts === undefined ? "hidden-error" : "unexplained-error";
  // One line may throw for many names and numbers, but a library's call may fail with several codes.
  const { code } = Object(culprit) as { readonly code?: unknown };
  const key = place === undefined ? `${role} ${kindOfText(error)}` : `${place} ${String(code)}`;
  return { ...warning(id, { name: process, when, error, place }, key), stop: { property: EXPLAINED, what: error } };
}

/** Describes `thrown` so that its part `culprit` shows. */
function describeWithin(thrown: unknown, culprit: unknown): string {
  const [outer, inner] = [describeError(thrown), isError(culprit) ? culprit.message : describeError(culprit)];
  return outer.includes(inner) ? outer : `${outer} (${inner})`;
}

/** Whether this is the error of a saved run. */
export function isSameError(error: string, saved: string | undefined): boolean {
  return saved !== undefined && kindOfText(error) === kindOfText(saved);
}
