/**
 * A list of a run's events to select from: the causes of a violation, lines of the timeline or search results. It is one
 * stop for the Tab key, and the arrow keys move in it. A long list begins with the rows around the selection.
 */
import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { grouped } from "../../sim/base/text.ts";
import type { Recording } from "../recording.ts";
import { firstIndex, formatTime } from "../recording.ts";
import { describe } from "./layout.ts";
import { colorOf } from "./paint.ts";
import type { Entry, Selection } from "./selection.ts";
import { indexIn } from "./selection.ts";
import { hasModifier } from "./tabs.tsx";

interface Props {
  readonly recording: Recording;
  readonly entries: readonly Entry[];
  readonly selection: Selection;
  readonly numbered?: boolean;
  /** Whether to scroll to the selection. */
  readonly follows: boolean;
  readonly onPick: (entry: Entry) => void;
}

/** Rows that are shown at first, and that each click adds. */
const ROWS = 500;

export function EventList({ recording, entries, selection, numbered, follows, onPick }: Props): VNode {
  const selected = indexIn(entries, selection);
  // If the selected event is not in this list, the last row up to its time stands for it.
  const anchor = selected >= 0 ? selected : Math.max(0, firstIndex(entries, ({ at }) => at > selection.at) - 1);
  const [first, end, extend] = useRange(entries, anchor);
  const list = useRef<HTMLOListElement>(null);
  // Read before this render removes the focused row.
  const hadFocus = list.current?.contains(document.activeElement) === true;
  useLayoutEffect(() => {
    const row = list.current!.querySelector<HTMLElement>("[tabindex='0']");
    if (row === null) return;
    if (hadFocus) row.focus();
    else if (follows) scrollPanelTo(row, list.current!.parentElement!);
  }, [anchor, entries]);
  const onKeyDown = (event: KeyboardEvent): void => {
    const steps = { ArrowUp: -1, ArrowDown: 1, PageUp: -10, PageDown: 10, Home: -Infinity, End: Infinity };
    const step = steps[event.key as keyof typeof steps] as number | undefined;
    if (step === undefined || hasModifier(event)) return;
    event.preventDefault();
    // The first arrow selects the focused row.
    const focused = first + [...list.current!.children].indexOf((event.target as HTMLElement).parentElement!);
    const next = selected !== focused && Math.abs(step) === 1 ? focused : focused + step;
    onPick(entries[Math.min(Math.max(next, 0), entries.length - 1)]!);
  };
  const showMore = (which: "earlier" | "later", count: number): void => {
    // The button disappears with the last rows.
    const edge = which === "earlier" ? list.current!.firstElementChild : list.current!.lastElementChild;
    if (count <= ROWS) edge!.querySelector("button")!.focus();
    if (which === "earlier") extend(first - ROWS, end);
    else extend(first, end + ROWS);
  };
  const more = (count: number, which: "earlier" | "later"): VNode | false =>
    count > 0 && (
      <button class="more" onClick={() => showMore(which, count)}>
        Show {grouped(Math.min(count, ROWS))} of the {grouped(count)} {which} rows
      </button>
    );
  return (
    <>
      {more(first, "earlier")}
      <ol ref={list} onKeyDown={onKeyDown}>
        {entries.slice(first, end).map((entry, i) => (
          <li key={first + i}>
            <button
              aria-current={first + i === selected}
              tabIndex={first + i === anchor ? 0 : -1}
              onClick={() => onPick(entry)}
            >
              {numbered && "kind" in entry && <b style={{ background: `var(--${colorOf(entry)})` }}>{first + i + 1}</b>}
              <time>{formatTime(entry.at, recording)}</time>
              {"kind" in entry ? describe(entry) : entry.text}
            </button>
          </li>
        ))}
      </ol>
      {more(entries.length - end, "later")}
      {entries.length === 0 && <p>No events.</p>}
    </>
  );
}

/** The shown rows, and a function that extends them. They stay as they are while they include `anchor`. */
function useRange(entries: readonly Entry[], anchor: number): [number, number, (first: number, end: number) => void] {
  const range = useRef({ entries: [] as readonly Entry[], first: 0, end: 0 });
  const [, setRendered] = useState(range.current);
  const set = (first: number, end: number): void => {
    range.current = { entries, first: Math.max(first, 0), end: Math.min(end, entries.length) };
  };
  if (range.current.entries !== entries || anchor < range.current.first || anchor >= range.current.end) {
    const first = Math.max(0, Math.min(anchor - ROWS / 2, entries.length - ROWS));
    set(first, first + ROWS);
  }
  const extend = (first: number, end: number): void => {
    set(first, end);
    setRendered(range.current);
  };
  return [range.current.first, range.current.end, extend];
}

/** Unlike `scrollIntoView`, this leaves the page where it is. */
function scrollPanelTo(row: HTMLElement, panel: HTMLElement): void {
  const { top, bottom, height } = panel.getBoundingClientRect();
  const box = row.getBoundingClientRect();
  if (box.top < top || box.bottom > bottom) panel.scrollTop += box.top - top - Math.max(0, height - box.height) / 2;
}
