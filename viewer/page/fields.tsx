/** The form controls of "what if". They show what they are given, and keep only the text that is being typed. */
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Fields } from "./scenario-edits.ts";
import { hasModifier } from "./tabs.tsx";

interface TextProps {
  readonly value: string;
  readonly onInput: (event: Event) => void;
  readonly onBlur: () => void;
  readonly onKeyDown: (event: KeyboardEvent) => void;
}

/** The props of an input or textarea. Leaving it commits its text. In an input, Enter does too, and Escape drops it. */
export function useText(text: string, onCommit: (text: string) => void): TextProps {
  const [typed, setTyped] = useState<string>();
  // The Back button goes to another scenario.
  useEffect(() => {
    const drop = (): void => setTyped(undefined);
    addEventListener("hashchange", drop);
    return () => removeEventListener("hashchange", drop);
  }, []);
  const commit = (): void => {
    setTyped(undefined);
    if (typed !== undefined && typed !== text) onCommit(typed);
  };
  return {
    value: typed ?? text,
    onInput: ({ target }) => setTyped((target as HTMLInputElement).value),
    onBlur: commit,
    onKeyDown({ key, target, isComposing }) {
      if (!(target instanceof HTMLInputElement) || isComposing) return;
      if (key === "Enter") commit();
      if (key === "Escape") setTyped(undefined);
    },
  };
}

interface InputsProps {
  readonly fields: Fields;
  /** Receives the one field that has changed. */
  readonly onChange: (change: Fields) => void;
}

/** One input for each field. What is typed counts as JSON if it parses, and as text otherwise. */
export function Inputs({ fields, onChange }: InputsProps): VNode[] {
  return Object.entries(fields)
    .filter(([name]) => name !== "kind")
    .map(([name, value]) => (
      <Input key={name} name={name} text={textOf(value)} onCommit={(text) => onChange({ [name]: valueOf(text) })} />
    ));
}

function Input(props: {
  readonly name: string;
  readonly text: string;
  readonly onCommit: (text: string) => void;
}): VNode {
  const text = useText(props.text, props.onCommit);
  return (
    <label>
      {props.name} <input {...text} style={{ width: `${Math.min(Math.max(5, text.value.length) + 2, 60)}ch` }} />
    </label>
  );
}

function valueOf(text: string): unknown {
  try {
    // Beyond the range of numbers, JSON would store null.
    const value: unknown = JSON.parse(text);
    return value === Infinity || value === -Infinity ? text : value;
  } catch {
    return text;
  }
}

/** A text keeps its quotes only if it would be read as something else without them. */
function textOf(value: unknown): string {
  return typeof value === "string" && valueOf(value) === value ? value : JSON.stringify(value);
}

interface MenuProps {
  readonly label: string;
  readonly prompt: string;
  readonly onChoose: (value: string) => void;
  readonly children: ComponentChildren;
}

/** A select whose options are actions. A key that would choose one while it is closed opens it instead. */
export function Menu({ label, prompt, onChoose, children }: MenuProps): VNode {
  const onKeyDown = (event: KeyboardEvent): void => {
    const select = event.currentTarget as HTMLSelectElement;
    const wouldChoose = event.target === select && /^(Arrow.*|Page.*|Home|End|\S)$/.test(event.key);
    // A browser without `showPicker` opens the list by itself.
    if (!wouldChoose || hasModifier(event) || !select.showPicker) return;
    event.preventDefault();
    select.showPicker();
  };
  const onChange = ({ currentTarget: select }: { readonly currentTarget: HTMLSelectElement }): void => {
    const { value } = select;
    select.value = "";
    if (value !== "") onChoose(value);
  };
  return (
    <select class="menu" aria-label={label} onKeyDown={onKeyDown} onChange={onChange}>
      <option value="">{prompt}</option>
      {children}
    </select>
  );
}
