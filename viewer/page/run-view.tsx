/** The view of one recorded run: toolbar, space-time diagram and panels. They all show the selection in `address`. */
import type { VNode } from "preact";
import { useMemo, useRef } from "preact/hooks";
import type { Item, Recording } from "../recording.ts";
import type { Address } from "./address.ts";
import { update } from "./address.ts";
import { Details } from "./details.tsx";
import { Diagram } from "./diagram.tsx";
import { focusInspector, Inspector } from "./inspector.tsx";
import type { Layout, Span } from "./layout.ts";
import { describe, isShown, layOut, panned, zoomed } from "./layout.ts";
import type { Entry, Selection } from "./selection.ts";
import { addressOf, firstSelection, NO_SELECTION, selectionIn, selectionOf } from "./selection.ts";
import type { Shortcuts } from "./toolbar.tsx";
import { focusSearch, hiddenIn, toggleHidden, Toolbar } from "./toolbar.tsx";

interface Props {
  readonly recording: Recording;
  readonly address: Address;
  readonly toggleTheme: () => void;
  readonly whatIf: ((cursor: number) => VNode) | undefined;
}

export function RunView({ recording, address, toggleTheme, whatIf }: Props): VNode {
  const { search = "", hide, table, rows } = address;
  const chosen = useMemo(() => selectionIn(address, recording), [recording, address.run, address.event, address.at]);
  const selection = useMemo(() => chosen ?? firstSelection(recording), [recording, chosen]);
  const hidden = hiddenIn(address);
  const linear = address.axis === "linear";
  // A filter does not hide the event that the user has chosen.
  const kept = chosen?.item && !isShown(chosen.item, hidden) ? chosen.item : undefined;
  const layout = useMemo(() => layOut(recording, hidden, linear, kept), [recording, hide, linear, kept]);
  const found = useMemo(() => matchesOf(layout, search), [layout, search]);
  const matches = useMemo(() => (search === "" ? undefined : new Set(found)), [found]);

  const { axis } = layout;
  const including = (span: Span, at: number): Span => {
    const share = shareOf(span, axis.position(at));
    return share < 0 || share > 1 ? panned(span, share - 0.5) : span;
  };
  const [from = NaN, until = NaN] = address.view?.split("_").map((time) => axis.position(Number(time))) ?? [];
  const opening = chosen === undefined ? layout.opening : including(layout.opening, chosen.at);
  const span: Span = from < until && Number.isFinite(until - from) ? [from, until] : opening;
  const viewOf = (next: Span): string => next.map(axis.time).join("_");
  const setSpan = (next: Span): void => update({ view: viewOf(next) });
  const select = (next: Selection): void => {
    const shown = including(span, next.at);
    update({ ...addressOf(next, recording), view: shown === layout.opening ? address.view : viewOf(shown) });
  };
  // The lists are not built again for a pan, but must select in the latest view.
  const latestSelect = useRef(select);
  latestSelect.current = select;
  const onPick = (entry: Entry): void => latestSelect.current(selectionOf(entry, recording));
  const move = (by: 1 | -1): void => {
    const item = neighbourOf(selection, found, by);
    if (item !== undefined) onPick(item);
  };
  const zoom = (factor: number): void => {
    const share = shareOf(span, axis.position(selection.at));
    setSpan(zoomed(span, factor, share >= 0 && share <= 1 ? share : 0.5));
  };
  const hasStates = (recording.states?.length ?? 0) > 0;
  const shortcuts: Shortcuts = {
    ArrowLeft: ["Pan left", () => setSpan(panned(span, -0.1))],
    ArrowRight: ["Pan right", () => setSpan(panned(span, 0.1))],
    "+": ["Zoom in", () => zoom(0.5)],
    "-": ["Zoom out", () => zoom(2)],
    f: ["Whole run", () => setSpan(layout.whole)],
    v: ["Violation", () => update({ view: undefined, ...NO_SELECTION })],
    j: ["Next event or match", () => move(1)],
    k: ["Previous event or match", () => move(-1)],
    "/": ["Search", focusSearch],
    ...(hasStates && { i: ["Go to the server state", focusInspector] }),
    h: ["Show or hide heartbeats", () => toggleHidden(address, "heartbeat")],
    t: ["Light or dark", toggleTheme],
    "?": ["Help", showHelp],
  };
  // Panning must not rebuild the tables.
  const inspector = useMemo(
    () => hasStates && <Inspector {...{ recording, selection, table }} filter={rows ?? ""} />,
    [recording, selection, table, rows],
  );
  return (
    <>
      <Toolbar {...{ recording, address, shortcuts }} />
      <Diagram
        {...{ recording, layout, span, matches }}
        cursor={selection.at}
        selected={selection.item}
        onSpan={setSpan}
        onSelect={(at, item) => select({ at, item })}
      />
      <footer>
        <Details
          {...{ recording, address, selection, found, shortcuts, whatIf, onPick }}
          isChosen={chosen !== undefined}
          hasStrip={layout.strip.length > 0}
        />
        {inspector}
      </footer>
    </>
  );
}

function showHelp(): void {
  // The focus must not go with the panel that is replaced.
  const details = document.activeElement?.closest("section:not(.inspector)");
  details?.querySelector<HTMLElement>("[role=tab]:last-child")!.focus();
  update({ tab: "help" });
}

function shareOf([from, until]: Span, position: number): number {
  return (position - from) / (until - from);
}

function matchesOf({ shapes }: Layout, search: string): Item[] {
  const items = shapes.map(({ item }) => item);
  const wanted = search.toLowerCase();
  if (wanted === "") return items;
  return items.filter((item) => `${describe(item)}\n${item.keywords ?? ""}`.toLowerCase().includes(wanted));
}

/** The next or previous of `found`, which wraps around. */
function neighbourOf({ at, item }: Selection, found: readonly Item[], by: 1 | -1): Item | undefined {
  const index = item === undefined ? -1 : found.indexOf(item);
  const nearest = by > 0 ? found.find((one) => one.at >= at) : found.findLast((one) => one.at <= at);
  return (index < 0 ? nearest : found[index + by]) ?? found.at(by > 0 ? 0 : -1);
}
