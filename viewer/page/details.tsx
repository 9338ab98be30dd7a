/** The tabs below a run's diagram: its lists of events, "what if" and the help. */
import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import type { Item, Recording } from "../recording.ts";
import type { Address } from "./address.ts";
import { update } from "./address.ts";
import { EventList } from "./event-list.tsx";
import { stepsOf } from "./layout.ts";
import type { Entry, Selection } from "./selection.ts";
import { chosenTimeIn } from "./selection.ts";
import { Tabs } from "./tabs.tsx";
import type { Shortcuts } from "./toolbar.tsx";

interface Props {
  readonly recording: Recording;
  readonly address: Address;
  readonly selection: Selection;
  /** The user has made the selection. */
  readonly isChosen: boolean;
  /** The events that the filters and the search leave. */
  readonly found: readonly Item[];
  readonly shortcuts: Shortcuts;
  readonly hasStrip: boolean;
  readonly whatIf: ((cursor: number) => VNode) | undefined;
  readonly onPick: (entry: Entry) => void;
}

export function Details(props: Props): VNode {
  const { recording, address, selection, isChosen, found, whatIf, onPick } = props;
  const { violation, timeline = [], verdict = [], impact = [], affected = [] } = recording;
  const steps = useMemo(() => stepsOf(recording), [recording]);
  const harms = affected.flatMap((lines, index) => (lines.length > 0 ? [index] : []));
  const harm = harms.find((index) => String(index) === address.impact) ?? harms[0];
  const names = [
    violation && "causes",
    timeline.length > 0 && "timeline",
    "events",
    harm !== undefined && "affected",
    whatIf && "what if",
    "help",
  ].filter((name) => typeof name === "string");
  const tab = names.find((name) => name === address.tab) ?? names[0]!;
  const entries = { causes: steps, timeline, events: found, affected: affected[harm ?? 0] }[tab];
  const numbered = tab === "causes";
  // The causes are read from the first on.
  const follows = isChosen || !numbered;
  const list = useMemo(
    () => entries && <EventList {...{ recording, entries, selection, numbered, follows, onPick }} />,
    [recording, entries, selection, tab],
  );
  return (
    <section aria-label="Details">
      <nav>
        <Tabs
          label="Details"
          names={names}
          chosen={tab}
          onChoose={(name) => update({ tab: name })}
          suffixOf={(name) => name === "events" && ` (${found.length})`}
        />
      </nav>
      {tab === "affected" && (
        <select aria-label="Impact" value={harm} onChange={(e) => update({ impact: e.currentTarget.value })}>
          {harms.map((index) => (
            <option value={index}>{impact[index]}</option>
          ))}
        </select>
      )}
      <div class="body" role="tabpanel" key={tab}>
        {list}
        {tab === "causes" && verdict.map((text) => <p>{text}</p>)}
        {tab === "what if" && whatIf!(chosenTimeIn(address) ?? selection.at)}
        {tab === "help" && <Help {...props} />}
      </div>
    </section>
  );
}

function Help({ shortcuts, hasStrip }: Props): VNode {
  return (
    <>
      <p>
        Drag to pan, scroll to zoom, click to select an event or an instant. Arrows are messages; a cross marks one that
        was not delivered. Shaded bands are faults. A zxid is written epoch:counter, in hexadecimal.
        {hasStrip &&
          " The strip above the lanes shows when requests were answered or failed, the longest wait under way, and when sessions expired. It is shaded red while no write could commit. Point at a bar for its figure."}{" "}
        In a list or on the tabs, the arrow keys choose.
      </p>
      <ul>
        {Object.entries(shortcuts).map(([key, [text]]) => (
          <li>
            <kbd>{key}</kbd> {text}
          </li>
        ))}
      </ul>
    </>
  );
}
