/** The header of a run page: the verdict, whether it is out of date, and the run's impact. */
import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import type { Recording } from "../recording.ts";
import { update } from "./address.ts";
import type { Shown } from "./draft.ts";

export function Verdict({ shown: { recording, isCurrent, error } }: { readonly shown: Shown }): VNode {
  const { title, violation, failure, verdict = [], impact = [], affected = [], notes = [], hash } = recording;
  useEffect(() => void (document.title = `${title} Vivarium`), [title]);
  const status = isCurrent ? hash && `trace hash ${hash}` : error === undefined ? "Running…" : "Not run";
  return (
    <>
      <header class={!isCurrent ? "stale" : (violation ?? failure) ? "failed" : "passed"}>
        <small>
          <span>{title}</span>
          <span role="status">{status}</span>
        </small>
        <h1>
          {!isCurrent && <mark>Out of date:</mark>} <Headline recording={recording} />
        </h1>
        {!violation && <small>{verdict.slice(1).join(" ")}</small>}
        {impact.length > 0 && (
          <ul class={violation ? "impact" : "impact columns"} aria-label="Impact">
            {impact.map((text, i) => (
              <li>
                {text}{" "}
                {(affected[i]?.length ?? 0) > 0 && (
                  <button class="link" onClick={() => listAffected(i)}>
                    List clients
                  </button>
                )}
              </li>
            ))}
          </ul>
        )}
      </header>
      {notes.map((note) => (
        <div role="note">{note}</div>
      ))}
      {error !== undefined && <div role="alert">Not run; an earlier run is still shown. {error}</div>}
    </>
  );
}

function listAffected(impact: number): void {
  update({ tab: "affected", impact: String(impact) });
  // On a phone, the list is far below.
  requestAnimationFrame(() => document.querySelector<HTMLElement>("footer ol [tabindex='0']")?.focus());
}

function Headline({ recording: { violation, failure, verdict = [] } }: { readonly recording: Recording }): VNode {
  if (violation !== undefined)
    return (
      <>
        <span class="bad">Violated: {violation.title.replace(/ is violated$/, "")}.</span>{" "}
        {violation.what.split("\n")[0]}
      </>
    );
  return (
    <>
      {failure !== undefined && <span class="bad">Failed: {failure}.</span>} {verdict[0]}
    </>
  );
}
