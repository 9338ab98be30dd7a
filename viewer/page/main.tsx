/**
 * The entry point of the HTML page that shows one run. Shows the recording embedded in the page, or simulates the
 * scenario in the URL fragment. Mutants are bugs that are planted on purpose.
 */
import type { VNode } from "preact";
import { render } from "preact";
import type { PageData } from "../recording.ts";
import { update, useAddress } from "./address.ts";
import { useRun } from "./draft.ts";
import { focusInspector } from "./inspector.tsx";
import { RunView } from "./run-view.tsx";
import { startSimulator } from "./simulator.ts";
import { Verdict } from "./verdict.tsx";
import { WhatIf } from "./what-if.tsx";
import "./page.css";

const embedded = JSON.parse(document.getElementById("data")!.textContent) as PageData & { readonly worker?: string };
const simulator = embedded.worker === undefined ? undefined : startSimulator(embedded.worker);

function App(): VNode {
  const address = useAddress();
  const { draft, shown } = useRun(address, embedded, simulator);
  const { recording } = shown;
  const dark =
    address.theme === undefined ? matchMedia("(prefers-color-scheme: dark)").matches : address.theme === "dark";
  // Set before the canvas reads its colors.
  document.documentElement.classList.toggle("dark", dark);
  const whatIf = (cursor: number): VNode => (
    <WhatIf draft={draft!} original={embedded.experiment!} simulator={simulator!} {...{ shown, cursor }} />
  );
  return (
    <>
      {(recording.states?.length ?? 0) > 0 && (
        <button class="skip" onClick={focusInspector}>
          Skip to the server state
        </button>
      )}
      <Verdict shown={shown} />
      <RunView
        {...{ recording, address }}
        toggleTheme={() => update({ theme: dark ? "light" : "dark" })}
        whatIf={draft && whatIf}
      />
    </>
  );
}

render(<App />, document.getElementById("app")!);
