/**
 * A clickable list of a run's events: the causes of a violation, timeline lines or search results. A long list shows
 * only the part around the cursor, which is the selected instant.
 */
import type { VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import type { Item, Recording } from "../recording.ts";
import { firstIndex, formatTime } from "../recording.ts";
import { describe } from "./layout.ts";
import { colorOf } from "./paint.ts";

interface Props {
  readonly recording: Recording;
  readonly entries: readonly (Item | { readonly at: number; readonly text: string })[];
  readonly cursor: number;
  readonly numbered?: boolean;
  readonly onPick: (at: number, item?: Item) => void;
}

const SHOWN_MAX = 200;

export function EventList({ recording, entries, cursor, numbered, onPick }: Props): VNode {
  const current = firstIndex(entries, ({ at }) => at > cursor) - 1;
  const first = Math.max(0, Math.min(current - SHOWN_MAX / 2, entries.length - SHOWN_MAX));
  const list = useRef<HTMLOListElement>(null);
  useEffect(() => {
    const row = list.current?.children[current - first]?.getBoundingClientRect();
    const panel = list.current?.parentElement;
    if (numbered || !row || !panel) return;
    const { top, bottom, height } = panel.getBoundingClientRect();
    if (row.top < top || row.bottom > bottom) panel.scrollTop += row.top - top - Math.max(0, height - row.height) / 2;
  }, [current, entries]);
  return (
    <ol ref={list}>
      {entries.slice(first, first + SHOWN_MAX).map((entry, i) => (
        <li>
          <button
            aria-current={first + i === current}
            onClick={() => onPick(entry.at, "kind" in entry ? entry : undefined)}
          >
            {numbered && "kind" in entry && <b style={{ background: `var(--${colorOf(entry)})` }}>{i + 1}</b>}
            <time>{formatTime(entry.at, recording)}</time>
            {"kind" in entry ? describe(entry) : entry.text}
          </button>
        </li>
      ))}
      {entries.length > SHOWN_MAX && (
        <li>
          Showing the {SHOWN_MAX} of {entries.length} around the cursor.
        </li>
      )}
    </ol>
  );
}
