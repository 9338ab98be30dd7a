/**
 * The entry point of the HTML page that shows one run. Shows the recording embedded in the page, or simulates the
 * scenario in the URL fragment. Mutants are bugs that are planted on purpose.
 */
import type { VNode } from "preact";
import { render } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Experiment, PageData } from "../recording.ts";
import { useAddress } from "./address.ts";
import { RunView } from "./run-view.tsx";
import { startSimulator } from "./simulator.ts";
import { WhatIf } from "./what-if.tsx";
import "./page.css";

const embedded = JSON.parse(document.getElementById("data")!.textContent) as PageData & { readonly worker?: string };
const simulator = embedded.worker === undefined ? undefined : startSimulator(embedded.worker);

function App(): VNode {
  const [address, update] = useAddress();
  const [{ recording, experiment }, setData] = useState<PageData>(embedded);
  const [status, setStatus] = useState<{ running?: true; error?: string }>({});
  const { scenario, bugs = "" } = address;
  useEffect(() => {
    let current = true;
    const mutants = bugs.split(",").filter(Boolean);
    setStatus({ running: true });
    (simulator && scenario !== undefined ? simulator("run", { scenario, mutants }) : Promise.resolve(embedded)).then(
      (data) => {
        if (!current) return;
        setData(data);
        setStatus({});
      },
      (error: Error) => current && setStatus({ error: error.message }),
    );
    return () => void (current = false);
  }, [scenario, bugs]);
  const onRun = (next: Experiment | undefined): void =>
    update({ scenario: next?.scenario, bugs: next?.mutants.join(), view: undefined, at: undefined });

  const dark =
    address.theme === undefined ? matchMedia("(prefers-color-scheme: dark)").matches : address.theme === "dark";
  // Set before the canvas reads its colors.
  document.documentElement.classList.toggle("dark", dark);
  const { title, violation, verdict = [], impact = [], notes = [], hash } = recording;
  useEffect(() => void (document.title = `${title} Vivarium`), [title]);
  return (
    <>
      <header class={violation ? "failed" : "passed"}>
        <small>
          <span>{title}</span>
          <span role="status">{status.running ? "Running…" : hash && `trace hash ${hash}`}</span>
        </small>
        <h1>
          {violation ? (
            <>
              <span class="bad">Violated: {violation.title.replace(/ is violated$/, "")}.</span>{" "}
              {violation.what.split("\n")[0]}
            </>
          ) : (
            verdict[0]
          )}
        </h1>
        {!violation && <small>{verdict.slice(1).join(" ")}</small>}
        {impact.length > 0 && (
          <ul class="impact" aria-label="Impact">
            {impact.map((text) => (
              <li>{text}</li>
            ))}
          </ul>
        )}
      </header>
      {notes.map((note) => (
        <div role="note">{note}</div>
      ))}
      {status.error && <div role="alert">Not run; the previous run is still shown. {status.error}</div>}
      <RunView
        {...{ recording, address, update }}
        toggleTheme={() => update({ theme: dark ? "light" : "dark" })}
        whatIf={simulator && experiment && ((cursor) => <WhatIf {...{ experiment, simulator, cursor, onRun }} />)}
      />
    </>
  );
}

render(<App />, document.getElementById("app")!);
