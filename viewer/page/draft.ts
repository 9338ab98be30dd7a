/**
 * The edited scenario, which lives only in the address. The fields and Download show it at once. The diagram and the
 * verdict follow when its run has finished, and are out of date until then.
 */
import { useEffect, useMemo, useState } from "preact/hooks";
import type { Draft, Experiment, PageData } from "../recording.ts";
import type { Address } from "./address.ts";
import { update } from "./address.ts";
import { NO_SELECTION } from "./selection.ts";
import type { Simulator } from "./simulator.ts";

export interface Shown extends PageData {
  /** Whether this is the run of the draft. */
  readonly isCurrent: boolean;
  /** Why the draft has no run. */
  readonly error: string | undefined;
}

/** `original` itself, unless it has been edited. */
export function draftIn({ scenario, seed, bugs, heal }: Address, original: Experiment): Draft {
  if (scenario === undefined && seed === undefined && bugs === undefined) return original;
  return { scenario: scenario ?? original.scenario, mutants: bugs?.split(",").filter(Boolean) ?? [], seed, heal };
}

/** The selection stays with the run that it was made in. */
export function editDraft({ scenario, seed, mutants, heal }: Draft, more: Address = {}): void {
  update({ scenario, seed, bugs: mutants.join(), heal, view: undefined, ...more });
}

/** Another scenario. Undefined goes back to the page's own. */
export function replaceDraft(draft: Draft | undefined): void {
  if (draft !== undefined) return editDraft({ ...draft, heal: undefined }, NO_SELECTION);
  update({ scenario: undefined, seed: undefined, bugs: undefined, heal: undefined, view: undefined, ...NO_SELECTION });
}

/** Runs wait here and not in the worker, so that one whose draft has been replaced is skipped. */
let queue: Promise<unknown> = Promise.resolve();

/** The draft, and the latest run that has finished. Without a simulator, the address cannot change the run. */
export function useRun(
  address: Address,
  embedded: PageData,
  simulator: Simulator | undefined,
): { readonly draft: Draft | undefined; readonly shown: Shown } {
  const original = simulator && embedded.experiment;
  const { scenario, seed, bugs } = address;
  const draft = useMemo(() => original && draftIn(address, original), [scenario, seed, bugs]);
  const [finished, setFinished] = useState({ draft: original as Draft | undefined, data: embedded });
  const [failed, setFailed] = useState<{ readonly draft: Draft; readonly error: string }>();
  useEffect(() => {
    if (draft === undefined || draft === original) return setFinished({ draft, data: embedded });
    let isWanted = true;
    queue = queue.then(async () => {
      try {
        const data = isWanted ? await simulator!("run", draft) : undefined;
        if (isWanted) setFinished({ draft, data: data! });
      } catch (error) {
        setFailed({ draft, error: (error as Error).message });
      }
    });
    return () => void (isWanted = false);
  }, [draft]);
  if (draft === original) return { draft, shown: { ...embedded, isCurrent: true, error: undefined } };
  const error = failed?.draft === draft ? failed?.error : undefined;
  return { draft, shown: { ...finished.data, isCurrent: finished.draft === draft, error } };
}
