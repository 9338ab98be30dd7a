/**
 * The view of one recorded run: toolbar, space-time diagram, panels and keyboard shortcuts. `address` is the page's
 * state in the URL fragment, `cursor` is the selected instant, and `steps` are the events that caused the violation.
 */
import type { VNode } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type { Item, Kind, Recording } from "../recording.ts";
import type { Address, Update } from "./address.ts";
import { Diagram } from "./diagram.tsx";
import { EventList } from "./event-list.tsx";
import { Inspector } from "./inspector.tsx";
import type { Span } from "./layout.ts";
import { describe, layOut, panned, stepsOf, zoomed } from "./layout.ts";

interface Props {
  readonly recording: Recording;
  readonly address: Address;
  readonly update: Update;
  readonly toggleTheme: () => void;
  readonly whatIf: ((cursor: number) => VNode) | undefined;
}

const FILTERS: readonly (readonly [Kind, string])[] = [
  ["message", "Messages"],
  ["heartbeat", "Heartbeats"],
  ["operation", "Operations"],
  ["watch", "Watches"],
  ["disk", "Log writes"],
  ["event", "Events"],
];

export function RunView({ recording, address, update, toggleTheme, whatIf }: Props): VNode {
  const { violation, items, timeline = [], verdict = [], states = [] } = recording;
  const { hide = "heartbeat", search = "" } = address;
  const hidden = hide.split("\t");
  const linear = address.axis === "linear";
  const layout = useMemo(() => layOut(recording, hidden, linear), [recording, hide, linear]);
  const steps = useMemo(() => stepsOf(recording), [recording]);
  const filters = useMemo(() => FILTERS.filter(([kind]) => items.some((item) => item.kind === kind)), [recording]);
  const found = useMemo(
    () =>
      layout.shapes
        .map(({ item }) => item)
        .filter((item) => search === "" || describe(item).toLowerCase().includes(search.toLowerCase())),
    [layout, search],
  );
  const matches = useMemo(() => (search === "" ? undefined : new Set(found)), [found]);
  const [selected, setSelected] = useState<Item>();
  const searchBox = useRef<HTMLInputElement>(null);

  const { axis } = layout;
  const cursor = Number.isFinite(Number(address.at))
    ? Number(address.at)
    : (violation?.at ?? recording.opening?.at ?? timeline.at(-1)?.at ?? items.at(-1)?.at ?? 0);
  const [from = NaN, until = NaN] = address.view?.split("_").map((time) => axis.position(Number(time))) ?? [];
  const span: Span = from < until && Number.isFinite(until - from) ? [from, until] : layout.opening;
  const setSpan = (next: Span): void => update({ view: next.map(axis.time).join("_") });
  const select = (at: number, item?: Item): void => {
    setSelected(item);
    update({ at: String(at) });
    const share = (axis.position(at) - span[0]) / (span[1] - span[0]);
    if (share < 0 || share > 1) setSpan(panned(span, share - 0.5));
  };
  const move = (by: 1 | -1): void => {
    const index = selected ? found.indexOf(selected) : -1;
    const nearest = by > 0 ? found.find(({ at }) => at > cursor) : found.findLast(({ at }) => at <= cursor);
    const item = (index < 0 ? nearest : found[index + by]) ?? found.at(by > 0 ? 0 : -1);
    if (item !== undefined) select(item.at, item);
  };
  const zoom = (factor: number): void => {
    const share = (axis.position(cursor) - span[0]) / (span[1] - span[0]);
    setSpan(zoomed(span, factor, share >= 0 && share <= 1 ? share : 0.5));
  };
  const toggle = (name: string): void =>
    update({ hide: (hidden.includes(name) ? hidden.filter((one) => one !== name) : [...hidden, name]).join("\t") });

  const keys: Readonly<Record<string, readonly [string, () => void]>> = {
    ArrowLeft: ["Pan left", () => setSpan(panned(span, -0.1))],
    ArrowRight: ["Pan right", () => setSpan(panned(span, 0.1))],
    "+": ["Zoom in", () => zoom(0.5)],
    "-": ["Zoom out", () => zoom(2)],
    f: ["Whole run", () => setSpan(layout.whole)],
    v: ["Violation", () => update({ view: undefined, at: undefined })],
    j: ["Next event or match", () => move(1)],
    k: ["Previous event or match", () => move(-1)],
    "/": ["Search", () => searchBox.current!.focus()],
    h: ["Show or hide heartbeats", () => toggle("heartbeat")],
    t: ["Light or dark", toggleTheme],
    "?": ["Help", () => update({ tab: "help" })],
  };
  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      const target = event.target as HTMLElement;
      if (event.key === "Escape") target.blur();
      const action = keys[event.key === "=" ? "+" : event.key]?.[1];
      if (
        !action ||
        event.ctrlKey ||
        event.metaKey ||
        event.altKey ||
        target.matches("input:not([type=checkbox]), select, textarea")
      )
        return;
      event.preventDefault();
      action();
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  });
  const button = (key: string, text?: string): VNode => (
    <button aria-label={keys[key]![0]} title={`${keys[key]![0]} (${key})`} onClick={keys[key]![1]}>
      {text ?? keys[key]![0]}
    </button>
  );
  const checkbox = (name: string, text: string): VNode => (
    <label>
      <input type="checkbox" checked={!hidden.includes(name)} onChange={() => toggle(name)} />
      {text}
    </label>
  );

  const tabs = [violation && "causes", timeline.length > 0 && "timeline", "events", whatIf && "what if", "help"].filter(
    (name) => typeof name === "string",
  );
  const tab = tabs.find((name) => name === address.tab) ?? tabs[0];
  const list = { recording, cursor, onPick: select };
  // Panning must not rebuild the tables.
  const inspector = useMemo(
    () => states.length > 0 && <Inspector recording={recording} cursor={cursor} />,
    [recording, cursor],
  );
  return (
    <>
      <div role="toolbar">
        {button("+", "+")}
        {button("-", "−")}
        {button("f")}
        {violation && button("v")}
        {filters.map(([kind, text]) => checkbox(kind, text))}
        <details>
          <summary>Lanes</summary>
          <div>{recording.lanes.map((lane) => checkbox(`@${lane}`, lane))}</div>
        </details>
        <label>
          <input type="checkbox" checked={!linear} onChange={() => update({ axis: linear ? undefined : "linear" })} />
          Compress time
        </label>
        <input
          type="search"
          placeholder="Search ( / )"
          aria-label="Search"
          ref={searchBox}
          value={search}
          onInput={(e) => update({ search: e.currentTarget.value, tab: "events" })}
          onKeyDown={(e) => e.key === "Enter" && move(e.shiftKey ? -1 : 1)}
        />
        {button("t", "◐")}
      </div>
      <Diagram {...{ recording, layout, span, cursor, selected, matches }} onSpan={setSpan} onSelect={select} />
      <footer>
        <section aria-label="Details">
          <nav role="tablist">
            {tabs.map((name) => (
              <button role="tab" aria-selected={name === tab} onClick={() => update({ tab: name })}>
                {name}
                {name === "events" && ` (${found.length})`}
              </button>
            ))}
          </nav>
          <div class="body" key={tab}>
            {tab === "causes" && (
              <>
                <EventList {...list} entries={steps} numbered />
                {verdict.map((text) => (
                  <p>{text}</p>
                ))}
              </>
            )}
            {tab === "timeline" && <EventList {...list} entries={timeline} />}
            {tab === "events" && <EventList {...list} entries={found} />}
            {tab === "what if" && whatIf!(cursor)}
            {tab === "help" && (
              <>
                <p>
                  Drag to pan, scroll to zoom, click to select an instant. Arrows are messages; a cross marks one that
                  was not delivered. Shaded bands are faults. A zxid is written epoch:counter, in hexadecimal.
                  {layout.strip.length > 0 &&
                    " The strip above the lanes shows when requests were answered or failed, the longest wait under way, and when sessions expired. It is shaded red while no write could commit. Point at a bar for its figure."}
                </p>
                <ul>
                  {Object.entries(keys).map(([key, [text]]) => (
                    <li>
                      <kbd>{key}</kbd> {text}
                    </li>
                  ))}
                </ul>
              </>
            )}
          </div>
        </section>
        {inspector}
      </footer>
    </>
  );
}
