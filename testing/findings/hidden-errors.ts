/** Words the finding for an error that a restart has hidden, and recognizes that error again in a replay. */
import { describeError, isError, ProcessExit } from "../base/errors.ts";
import { mapStack } from "../runtime/modules/compile.ts";
import { placeIn } from "../runtime/origin.ts";
import { kindOfText } from "../runtime/points.ts";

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

export function describeHidden({ process, role, thrown, culprit, facts }: HiddenError): {
  readonly key: string;
  readonly text: string;
  readonly formerText: string | undefined;
  readonly error: string;
} {
  const error = describeWithin(thrown, culprit);
  const hasFaults = facts !== undefined;
  const place = [culprit, thrown].map((one) => placeIn(mapStack(isError(one) ? (one.stack ?? "") : ""))).find(Boolean);
  const what = hasFaults ? `died ${facts}, and was restarted` : "died without any fault, and restartAfter hid it";
  const remedy =
    thrown instanceof ProcessExit
      ? "Let the error behind the exit end the process instead, so that the kit can see it."
      : `Handle the error, or make it an assertion to fail the run.${hasFaults ? " If another error has led to it, pass that one as its cause." : ""}`;
  // One line may throw for many names and numbers, but a library's call may fail with several codes.
  const { code } = Object(culprit) as { readonly code?: unknown };
  const key = place === undefined ? `${role} ${kindOfText(error)}` : `${place} ${String(code)}`;
  const details = `${error}${place === undefined ? "" : `, at ${place}`}. ${remedy}`;
  const formerText = facts && `${process} died of an error that no fault explains, and was restarted: ${details}`;
  return { key, error, text: `${process} ${what}: ${details}`, formerText };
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
