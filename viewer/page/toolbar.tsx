/** The controls above a run's diagram, and the page's keyboard shortcuts. */
import type { VNode } from "preact";
import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import type { Kind, Recording } from "../recording.ts";
import type { Address } from "./address.ts";
import { update } from "./address.ts";
import { hasModifier } from "./tabs.tsx";

/** By key: what it does, in words and as a function. */
export type Shortcuts = Readonly<Record<string, readonly [string, () => void]>>;

interface Props {
  readonly recording: Recording;
  readonly address: Address;
  readonly shortcuts: Shortcuts;
}

const FILTERS: readonly (readonly [Kind, string])[] = [
  ["message", "Messages"],
  ["heartbeat", "Heartbeats"],
  ["operation", "Operations"],
  ["watch", "Watches"],
  ["disk", "Log writes"],
  ["event", "Events"],
];

/** Kinds, and lanes as "@name". */
export function hiddenIn({ hide = "heartbeat" }: Address): string[] {
  return hide.split("\t");
}

export function toggleHidden(address: Address, name: string): void {
  const hidden = hiddenIn(address);
  update({ hide: (hidden.includes(name) ? hidden.filter((one) => one !== name) : [...hidden, name]).join("\t") });
}

export function focusSearch(): void {
  document.querySelector<HTMLElement>("[role=toolbar] [type=search]")!.focus();
}

export function Toolbar({ recording, address, shortcuts }: Props): VNode {
  const { items, lanes, violation } = recording;
  const filters = useMemo(() => FILTERS.filter(([kind]) => items.some((item) => item.kind === kind)), [recording]);
  const hidden = hiddenIn(address);
  const isLinear = address.axis === "linear";
  useShortcuts(shortcuts);
  const button = (key: string, text?: string): VNode => {
    const [name, onClick] = shortcuts[key]!;
    return (
      <button aria-label={name} title={`${name} (${key})`} onClick={onClick}>
        {text ?? name}
      </button>
    );
  };
  const checkbox = (name: string, text: string): VNode => (
    <label key={name}>
      <input type="checkbox" checked={!hidden.includes(name)} onChange={() => toggleHidden(address, name)} />
      {text}
    </label>
  );
  return (
    <div role="toolbar">
      {button("+", "+")}
      {button("-", "−")}
      {button("f")}
      {violation && button("v")}
      {filters.map(([kind, text]) => checkbox(kind, text))}
      <Popup title="Lanes">{lanes.map((lane) => checkbox(`@${lane}`, lane))}</Popup>
      <label>
        <input type="checkbox" checked={!isLinear} onChange={() => update({ axis: isLinear ? undefined : "linear" })} />
        Compress time
      </label>
      <input
        type="search"
        placeholder="Search ( / )"
        aria-label="Search"
        value={address.search ?? ""}
        onInput={(e) => update({ search: e.currentTarget.value, tab: "events" })}
        onKeyDown={(e) => e.key === "Enter" && shortcuts[e.shiftKey ? "k" : "j"]![1]()}
      />
      {button("t", "◐")}
    </div>
  );
}

/** Closes on Escape, and when a click or the focus goes elsewhere. */
function Popup({ title, children }: { readonly title: string; readonly children: VNode[] }): VNode {
  const details = useRef<HTMLDetailsElement>(null);
  useLayoutEffect(() => {
    const element = details.current!;
    const listening = new AbortController();
    const options = { signal: listening.signal };
    const closeIfOutside = ({ target }: Event): void => void (element.open &&= element.contains(target as Node));
    const closeOnEscape = ({ key }: KeyboardEvent): void => {
      if (key !== "Escape" || !element.open) return;
      element.open = false;
      element.querySelector("summary")!.focus();
    };
    document.addEventListener("pointerdown", closeIfOutside, options);
    document.addEventListener("focusin", closeIfOutside, options);
    document.addEventListener("keydown", closeOnEscape, options);
    return () => listening.abort();
  }, []);
  return (
    <details ref={details}>
      <summary>{title}</summary>
      <div>{children}</div>
    </details>
  );
}

/** A key is a shortcut only where the focused control has no use for it. */
function useShortcuts(shortcuts: Shortcuts): void {
  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      const target = event.target as HTMLElement;
      if (event.key === "Escape" && target.matches("[type=search]")) target.blur();
      const action = shortcuts[event.key === "=" ? "+" : event.key]?.[1];
      const isTyping = target.closest("input:not([type=checkbox]), select, textarea") !== null;
      const isScrolling = event.key.startsWith("Arrow") && target.matches("[role=tabpanel]");
      if (action === undefined || event.defaultPrevented || hasModifier(event) || isTyping || isScrolling) return;
      event.preventDefault();
      action();
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  });
}
