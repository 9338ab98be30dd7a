/**
 * Each server's status, log, tree and sessions, with the rows in which they differ. It shows the state after the selected
 * event and all others of its microsecond, because the state is recorded by time.
 */
import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import type { Recording, StateChange, Table } from "../recording.ts";
import { formatTime } from "../recording.ts";
import { update } from "./address.ts";
import { describe } from "./layout.ts";
import type { Selection } from "./selection.ts";
import { Tabs } from "./tabs.tsx";

const TABS = ["overview", "status", "tree", "log", "sessions"] as const;
const ROWS_MAX = 200;
/** With more servers, cells wrap so that all columns fit. */
const ROOMY_SERVERS = 3;

interface Row {
  readonly table: Table;
  readonly key: string;
  readonly values: (string | null)[];
  differs: boolean;
}

interface Props {
  readonly recording: Recording;
  readonly selection: Selection;
  /** From the address, so it may be no table's name. */
  readonly table: string | undefined;
  readonly filter: string;
}

export function focusInspector(): void {
  document.querySelector<HTMLElement>(".inspector [aria-selected=true]")!.focus();
}

export function Inspector({ recording, selection, table: chosen, filter }: Props): VNode {
  const { states = [], lanes } = recording;
  const { at: cursor, item, line } = selection;
  const tab = TABS.find((name) => name === chosen) ?? "overview";
  const event = line?.text ?? (item && describe(item));
  const servers = useMemo(() => lanes.filter((lane) => states.some((change) => change[1] === lane)), [recording]);
  const all = useMemo(() => rowsAt(states, servers, cursor), [recording, cursor]);
  const pick = (table: Table): Row[] => all.filter((row) => row.table === table);
  const overview = (): Row[] => [
    ...all.filter(({ key }) => key === "role" || key === "currentEpoch"),
    ...[...pick("log"), ...pick("tree"), ...pick("sessions")].filter(({ differs }) => differs),
    ...pick("tree").filter(({ differs }) => !differs),
  ];
  const rows = (tab === "overview" ? overview() : pick(tab)).filter(({ key }) => key.includes(filter));
  return (
    <section class="inspector" aria-label="Server state">
      <nav>
        <Tabs
          label="Server state"
          names={TABS}
          chosen={tab}
          onChoose={(name) => update({ table: name })}
          suffixOf={(name) => {
            const count = all.filter(({ table, differs }) => table === name && differs).length;
            return count > 0 && <mark title="Rows that differ">≠ {count}</mark>;
          }}
        />
        <input
          type="search"
          placeholder="Filter rows"
          aria-label="Filter rows"
          value={filter}
          onInput={(e) => update({ rows: e.currentTarget.value })}
        />
      </nav>
      {event !== undefined && (
        <p class="selected" title={event}>
          Selected: {event}
        </p>
      )}
      <div class="body" role="tabpanel" tabIndex={0}>
        <table class={servers.length > ROOMY_SERVERS ? "crowded" : ""}>
          <thead>
            <tr>
              <th>State at {formatTime(cursor, recording)}</th>
              {servers.map((name) => (
                <th>{name}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.slice(0, ROWS_MAX).map(({ table, key, values, differs }) => (
              <tr class={differs ? "differs" : ""}>
                <th>{tab === "overview" && table === "log" ? `log ${key}` : key}</th>
                {values.map((value) => (
                  <td class={value === "not durable" || value === "down" ? "bad" : ""}>{value ?? "–"}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
        {rows.length === 0 && <p>No rows at this instant.</p>}
        {rows.length > ROWS_MAX && <p>{rows.length - ROWS_MAX} more rows; use the filter.</p>}
      </div>
    </section>
  );
}

function rowsAt(states: readonly StateChange[], servers: readonly string[], cursor: number): Row[] {
  const byKey = new Map<string, Row>();
  for (const [at, lane, table, key, value] of states) {
    if (at > cursor) break;
    let row = byKey.get(table + key);
    if (row === undefined)
      byKey.set(table + key, (row = { table, key, values: servers.map(() => null), differs: false }));
    row.values[servers.indexOf(lane)] = value;
  }
  const roles = byKey.get("statusrole")?.values ?? [];
  const rows = [...byKey.values()].filter(({ values }) => values.some((value) => value !== null));
  for (const row of rows) {
    // A server that is down has a disk to compare, but no memory.
    const onDisk = row.table === "log" || row.key.endsWith("Epoch");
    const values = row.values
      .filter((_, i) => onDisk || roles[i] !== "down")
      .map((value) => (value === "in snapshot" ? "durable" : value));
    row.differs = row.key !== "role" && row.key !== "snapshot" && new Set(values).size > 1;
  }
  const of = (table: Table): Row[] => rows.filter((row) => row.table === table);
  return [
    ...of("status"),
    ...of("tree").sort((a, b) => (a.key < b.key ? -1 : 1)),
    ...of("log").reverse(),
    ...of("sessions"),
  ];
}
