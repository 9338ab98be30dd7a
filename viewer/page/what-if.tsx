/**
 * The "what if" panel: edits the simulated scenario and its planted bug (mutant), and reruns it after every change. A
 * scenario's `calmAt` is the time at which all faults heal.
 */
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Experiment } from "../recording.ts";
import type { Simulator } from "./simulator.ts";
import type { Catalogue } from "./worker.ts";

type Fields = Readonly<Record<string, unknown>>;
interface ScenarioFile {
  readonly name?: string;
  readonly seed?: number;
  readonly calmAt?: number;
  readonly faults?: readonly { readonly when: Fields; readonly fault: Fields }[];
}
interface Props {
  /** The last scenario and planted bugs that were valid. */
  readonly experiment: Experiment;
  readonly simulator: Simulator;
  readonly cursor: number;
  readonly onRun: (experiment: Experiment | undefined) => void;
}

const OTHER_SEEDS = 50;
const DEFAULT_CALM_AT = 3000;

export function WhatIf({ experiment, simulator, cursor, onRun }: Props): VNode {
  const [catalogue, setCatalogue] = useState<Catalogue>();
  const [message, setMessage] = useState("");
  const attempt = (work: Promise<unknown>): void => void work.catch((error: Error) => setMessage(error.message));
  useEffect(() => attempt(simulator("catalogue").then(setCatalogue)), []);
  useEffect(() => setMessage(""), [experiment]);
  if (catalogue === undefined) return <p>{message || "Starting the simulator…"}</p>;

  const file = JSON.parse(experiment.scenario) as ScenarioFile;
  const { name = "scenario", seed = 1, calmAt = DEFAULT_CALM_AT, faults = [] } = file;
  const run = (scenario: string): void => onRun({ ...experiment, scenario });
  const edit = (change: Fields): void => run(JSON.stringify({ ...file, ...change }));
  // Faults must come before the heal, so a late one postpones it.
  const setFaults = (next: typeof faults): void => {
    const last = Math.max(...next.map(({ when }) => Number(when["at"]) || 0));
    edit({ faults: next, calmAt: last < calmAt ? calmAt : last + 1000 });
  };
  const now = { at: Math.max(0, Math.floor(cursor / 1000 < calmAt ? cursor / 1000 : calmAt / 2)) };
  const findFailure = async (): Promise<void> => {
    setMessage("Trying other seeds…");
    const found = await simulator("findFailure", experiment, OTHER_SEEDS);
    if (found === undefined) setMessage(`The schedule also passes with ${OTHER_SEEDS} other seeds.`);
    else if (found === experiment.scenario) setMessage("It already fails with this seed.");
    else run(found);
  };
  const download = async (): Promise<void> => {
    const href = URL.createObjectURL(new Blob([await simulator("file", experiment)], { type: "application/json" }));
    Object.assign(document.createElement("a"), { href, download: `${name}.json` }).click();
  };
  const entries = catalogue.themes.flatMap((theme) => theme.entries);
  return (
    <div class="what-if">
      <div>
        <select
          aria-label="Catalogue"
          value=""
          onChange={(e) => onRun(entries.find(({ label }) => label === e.currentTarget.value))}
        >
          <option value="">Load a scenario…</option>
          {catalogue.themes.map((theme) => (
            <optgroup label={theme.title}>
              {theme.entries.map(({ label }) => (
                <option>{label}</option>
              ))}
            </optgroup>
          ))}
        </select>
        <input
          type="number"
          min="0"
          placeholder="or a seed"
          aria-label="Generate from seed"
          aria-describedby="seed-note"
          onChange={(e) => attempt(simulator("generate", Math.trunc(Number(e.currentTarget.value))).then(run))}
        />
        <select
          aria-label="Planted bug"
          value={experiment.mutants[0] ?? ""}
          onChange={(e) => onRun({ ...experiment, mutants: [e.currentTarget.value].filter(Boolean) })}
        >
          <option value="">No planted bug</option>
          {catalogue.mutants.map((mutant) => (
            <option title={mutant.what}>{mutant.name}</option>
          ))}
        </select>
        <button onClick={() => attempt(download())}>Download</button>
        <button onClick={() => onRun(undefined)}>Reset</button>
      </div>
      <p id="seed-note">
        A seed has several runs, and the seed box shows only the first. <code>vivarium replay SEED</code> tries them
        all, and shows the one that fails.
      </p>
      <div>
        <select
          aria-label="Add a fault"
          value=""
          onChange={(e) =>
            setFaults([
              ...faults,
              { when: now, fault: catalogue.faults.find(({ kind }) => kind === e.currentTarget.value)! },
            ])
          }
        >
          <option value="">Add a fault at {now.at} ms…</option>
          {catalogue.faults.map(({ kind }) => (
            <option>{kind}</option>
          ))}
        </select>
        <Inputs fields={{ seed, calmAt }} onChange={edit} />
        <button onClick={() => attempt(findFailure())}>Try other latencies</button>
        <output>{message}</output>
      </div>
      {faults.map(({ when, fault }, i) => (
        <div role="group" aria-label={`Fault ${i + 1}`}>
          <button aria-label="Remove" title="Remove" onClick={() => setFaults(faults.toSpliced(i, 1))}>
            ×
          </button>
          <b>{String(fault["kind"])}</b>
          <Inputs fields={fault} onChange={(next) => setFaults(faults.with(i, { when, fault: next }))} />
          <b>when</b>
          <Inputs fields={when} onChange={(next) => setFaults(faults.with(i, { when: next, fault }))} />
          <button onClick={() => setFaults(faults.with(i, { when: now, fault }))}>Move to {now.at} ms</button>
        </div>
      ))}
      <details>
        <summary>Edit as JSON</summary>
        <textarea
          key={experiment.scenario}
          aria-label="Scenario JSON"
          rows={14}
          spellcheck={false}
          defaultValue={experiment.scenario}
          onChange={(e) => run(e.currentTarget.value)}
        />
        Leaving the field reruns the scenario.
      </details>
    </div>
  );
}

/** One input for each field. What is typed counts as JSON if it parses, and as text otherwise. */
function Inputs({
  fields,
  onChange,
}: {
  readonly fields: Fields;
  readonly onChange: (fields: Fields) => void;
}): VNode[] {
  const parse = (text: string): unknown => {
    try {
      return JSON.parse(text);
    } catch {
      return text;
    }
  };
  return Object.entries(fields)
    .filter(([key]) => key !== "kind")
    .map(([key, value]) => {
      const text = typeof value === "string" ? value : JSON.stringify(value);
      return (
        <label>
          {key}{" "}
          <input
            key={text}
            style={{ width: `${Math.max(3, text.length) + 2}ch` }}
            defaultValue={text}
            onChange={(e) => onChange({ ...fields, [key]: parse(e.currentTarget.value) })}
          />
        </label>
      );
    });
}
