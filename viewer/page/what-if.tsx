/** The "what if" panel: edits the draft, which is the simulated scenario with its planted bug (mutant). */
import type { VNode } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import type { Draft, Experiment } from "../recording.ts";
import { currentAddress } from "./address.ts";
import type { Shown } from "./draft.ts";
import { draftIn, editDraft, replaceDraft } from "./draft.ts";
import { Inputs, Menu, useText } from "./fields.tsx";
import type { FaultEntry, Fields, ScenarioFile } from "./scenario-edits.ts";
import { cutShortTo, parseFile, withFault, withoutRecord } from "./scenario-edits.ts";
import type { Simulator } from "./simulator.ts";
import type { Catalogue } from "./worker.ts";

interface Props {
  readonly draft: Draft;
  readonly original: Experiment;
  readonly shown: Shown;
  readonly simulator: Simulator;
  readonly cursor: number;
}

/** `heal` is the `calmAt` that the scenario or the user has set. `setsHeal`: the user sets it with this change. */
type Edit = (change: (file: ScenarioFile, heal: number) => ScenarioFile, setsHeal?: boolean) => void;

const OTHER_SEEDS = 50;

/** Asked for once, because a long run delays the answer. */
let knownCatalogue: Catalogue | undefined;

export function WhatIf({ draft, original, shown, simulator, cursor }: Props): VNode {
  const [catalogue, setCatalogue] = useState(knownCatalogue);
  const [note, setNote] = useState<{ readonly draft: Draft; readonly text: string }>();
  const latest = (): Draft => draftIn(currentAddress(), original);
  const say = (about: Draft, text: string): void => setNote({ draft: about, text });
  /** `work` gets the draft as it is now, which may be newer than the one that was rendered. */
  const attempt = (work: (draft: Draft) => Promise<void>): void => {
    const about = latest();
    work(about).catch((error: Error) => say(about, error.message));
  };
  useEffect(() => {
    if (catalogue === undefined) attempt(async () => setCatalogue((knownCatalogue = await simulator("catalogue"))));
  }, []);

  // Only the simulator can turn a seed, or a file with comments, into plain JSON.
  const finished = shown.isCurrent ? shown.experiment?.scenario : undefined;
  const text = draft.seed === undefined ? draft.scenario : finished;
  const file = useMemo(() => parseFile(text ?? "") ?? parseFile(finished ?? ""), [text, finished]);
  const edit: Edit = (change, setsHeal = false) => {
    const before = latest();
    const given = isSame(before, draft) ? file! : (parseFile(before.scenario) ?? file!);
    const heal = Number(before.heal ?? (typeof given.calmAt === "number" ? given.calmAt : NaN));
    const scenario = JSON.stringify(change(given, heal));
    editDraft({ scenario, mutants: before.mutants, heal: setsHeal || Number.isNaN(heal) ? undefined : String(heal) });
  };
  const setText = (typed: string): void => editDraft({ mutants: latest().mutants, ...withoutRecord(typed) });
  const seedBox = useText(draft.seed ?? "", (seed) => replaceDraft({ ...latest(), seed: seed.trim() || undefined }));
  // The simulator's layout is easier to read than that of an edit.
  const jsonBox = useText((draft.scenario.includes("\n") ? text : (finished ?? text)) ?? "", setText);
  const message = note !== undefined && isSame(note.draft, draft) ? note.text : (shown.error ?? "");
  if (catalogue === undefined) return <p>{message || "Starting the simulator…"}</p>;

  const findFailure = async (about: Draft): Promise<void> => {
    say(about, "Trying other seeds…");
    const found = await simulator("findFailure", about, OTHER_SEEDS);
    if (found === undefined) say(about, `The schedule also passes with ${OTHER_SEEDS} other seeds.`);
    else if (found.isOwnSeed) say(about, "It already fails with this seed.");
    else if (isSame(about, latest())) editDraft({ ...about, scenario: found.scenario, seed: undefined });
  };
  const download = async (about: Draft): Promise<void> => {
    say(about, "Preparing the file…");
    const { name, text: contents } = await simulator("file", about);
    setNote(undefined);
    const href = URL.createObjectURL(new Blob([contents], { type: "application/json" }));
    Object.assign(document.createElement("a"), { href, download: `${name}.json` }).click();
  };
  const entries = catalogue.themes.flatMap((theme) => theme.entries);
  return (
    <div class="what-if">
      <div>
        <Menu
          label="Catalogue"
          prompt="Load a scenario…"
          onChoose={(chosen) => replaceDraft(entries.find(({ label }) => label === chosen))}
        >
          {catalogue.themes.map((theme) => (
            <optgroup label={theme.title}>
              {theme.entries.map(({ label }) => (
                <option>{label}</option>
              ))}
            </optgroup>
          ))}
        </Menu>
        <input
          {...seedBox}
          inputMode="numeric"
          placeholder="or a seed"
          aria-label="Generate from seed"
          aria-describedby="seed-note"
        />
        <select
          aria-label="Planted bug"
          value={draft.mutants.join()}
          onChange={(e) => editDraft({ ...latest(), mutants: e.currentTarget.value.split(",").filter(Boolean) })}
        >
          <option value="">No planted bug</option>
          {draft.mutants.length > 1 && <option>{draft.mutants.join()}</option>}
          {catalogue.mutants.map((mutant) => (
            <option title={mutant.what}>{mutant.name}</option>
          ))}
        </select>
        <button onClick={() => attempt(download)}>Download</button>
        <button onClick={() => replaceDraft(undefined)}>Reset</button>
      </div>
      <p id="seed-note">
        A seed has several runs, and the seed box shows only the first. <code>vivarium replay SEED</code> tries them
        all, and shows the one that fails.
      </p>
      {file && <Schedule {...{ file, edit, cursor }} kinds={catalogue.faults} onSearch={() => attempt(findFailure)} />}
      <details>
        <summary>Edit as JSON</summary>
        <textarea {...jsonBox} aria-label="Scenario JSON" rows={14} spellcheck={false} />
        Leaving the field reruns the scenario.
      </details>
      <output>{message}</output>
    </div>
  );
}

interface ScheduleProps {
  readonly file: ScenarioFile;
  readonly edit: Edit;
  readonly cursor: number;
  /** An example of each kind of fault. */
  readonly kinds: Catalogue["faults"];
  readonly onSearch: () => void;
}

function Schedule({ file, edit, cursor, kinds, onSearch }: ScheduleProps): VNode {
  const { seed, calmAt, faults } = file;
  const firstRow = useRef<HTMLDivElement>(null);
  // A press that leaves a field commits it, and its run may change `now` before the click.
  const pressed = useRef<Fields | undefined>(undefined);
  const end = typeof calmAt === "number" ? calmAt : Infinity;
  const now = { at: Math.max(0, Math.floor(cursor / 1000 < end ? cursor / 1000 : end / 2)) };
  const editFault = (index: number, change: (entry: FaultEntry) => Partial<FaultEntry>): void =>
    edit((latest, heal) =>
      withFault(latest, index, { ...latest.faults[index]!, ...change(latest.faults[index]!) }, heal),
    );
  const add = (chosen: string): void => {
    const fault = kinds.find(({ kind }) => kind === chosen)!;
    edit((latest, heal) => withFault(latest, latest.faults.length, { when: now, fault }, heal));
  };
  const remove = (index: number): void => {
    // The last row disappears, with the button that has the focus.
    if (index === faults.length - 1) firstRow.current!.querySelector("select")!.focus({ preventScroll: true });
    edit((latest) => ({ ...latest, faults: latest.faults.toSpliced(index, 1) }));
  };
  return (
    <>
      <div ref={firstRow}>
        <Menu label="Add a fault" prompt={`Add a fault at ${now.at} ms…`} onChoose={add}>
          {kinds.map(({ kind }) => (
            <option>{kind}</option>
          ))}
        </Menu>
        <Inputs
          fields={{ seed, calmAt }}
          onChange={(change) => edit((latest) => ({ ...latest, ...change }), "calmAt" in change)}
        />
        <button onClick={onSearch}>Try other latencies</button>
      </div>
      {faults.map((entry, i) => {
        const length = cutShortTo(file, entry);
        return (
          <div role="group" aria-label={`Fault ${i + 1}`}>
            <button aria-label="Remove" title="Remove" onClick={() => remove(i)}>
              ×
            </button>
            <b>{String(entry.fault["kind"])}</b>
            <Inputs
              fields={entry.fault}
              onChange={(change) => editFault(i, ({ fault }) => ({ fault: { ...fault, ...change } }))}
            />
            <b>when</b>
            <Inputs
              fields={entry.when}
              onChange={(change) => editFault(i, ({ when }) => ({ when: { ...when, ...change } }))}
            />
            <button
              onPointerDown={() => (pressed.current = now)}
              onClick={({ detail }) => editFault(i, () => ({ when: (detail > 0 && pressed.current) || now }))}
            >
              Move to {now.at} ms
            </button>
            {length !== undefined && <mark>ends after {length} ms, when all faults heal</mark>}
          </div>
        );
      })}
    </>
  );
}

function isSame(a: Draft, b: Draft): boolean {
  return a.scenario === b.scenario && a.seed === b.seed && a.mutants.join() === b.mutants.join();
}
