/** The status page of a real server. It polls the admin command `status` and keeps the last minutes in the browser. */
import type { VNode } from "preact";
import { render } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Plot } from "./plot.tsx";
import { useSamples } from "./status-samples.ts";
import type { Status } from "./status-samples.ts";
import "./status.css";

const TILES = {
  Sessions: "global_sessions",
  Connections: "num_alive_connections",
  Nodes: "znode_count",
  Watches: "watch_count",
  "Outstanding requests": "outstanding_requests",
};

/** A healthy server's figures are about a second old at most. */
const STALE_SECONDS = 1;

function App(): VNode {
  const samples = useSamples();
  const { status, own } = samples.at(-1) ?? {};
  const times = samples.map(({ at }) => at);
  const gauge = (name: string): number[] => samples.map((sample) => sample.status?.metrics[name] ?? NaN);
  const serverAt = (i: number): number | undefined => samples[i]?.status?.server_id;
  // A counter that was reset, or is another server's, leaves a gap.
  const growth = (values: number[]): number[] =>
    values.map((value, i) =>
      serverAt(i) === serverAt(i - 1) && value >= values[i - 1]! ? value - values[i - 1]! : NaN,
    );
  const ratio = (a: number[], b: number[]): number[] => a.map((value, i) => value / b[i]!);
  const rate = (name: string): number[] => ratio(growth(gauge(`cnt_${name}`)), growth(times));
  const mean = (name: string): number[] => ratio(growth(gauge(`sum_${name}`)), growth(gauge(`cnt_${name}`)));
  const answeredAt = samples.findLast((sample) => sample.status !== undefined)?.at;
  const age = useAge(answeredAt);
  const isUp = status !== undefined && status === own;
  // A server that hangs takes some seconds to count as dead.
  const tone =
    samples.length === 0 || (isUp && age! > STALE_SECONDS) ? "stale" : isUp && status.last_zxid ? "passed" : "failed";
  const member = own && `Server ${own.server_id}: ${isUp ? own.server_state : "no answer"} – `;
  useEffect(() => void (document.title = `${member ?? ""}Vivarium at ${location.host}`), [member]);
  const silence = samples.length === 0 ? "Loading…" : "The server does not answer";
  return (
    <>
      <header class={tone}>
        <small>
          <span>Vivarium at {location.host}</span>
          <span>{age !== undefined && `${status ? "Figures from" : "Last answer"} ${formatAge(age)} ago`}</span>
          <span>{status?.version}</span>
        </small>
        <h1>{status ? `Server ${status.server_id}: ${status.server_state}` : silence}</h1>
      </header>
      {own && status !== own && <Outage own={own} shown={status} />}
      <main>
        {status?.waiting && (
          <section class="waiting">
            <p>Waiting: {status.waiting.reason}.</p>
            <code>{status.waiting.command}</code>
            {status.waiting.name && <p>Name: {status.waiting.name}</p>}
          </section>
        )}
        <dl>
          <div>
            <dt>Last zxid</dt>
            <dd>{status?.last_zxid ?? "–"}</dd>
          </div>
          {Object.entries(TILES).map(([title, name]) => (
            <div>
              <dt>{title}</dt>
              <dd>{status?.metrics[name]?.toLocaleString() ?? "–"}</dd>
            </div>
          ))}
        </dl>
        {status && status.members.length > 0 && <Members status={status} own={own!.server_id} />}
        <Plot
          title="Throughput per second"
          times={times}
          series={{
            reads: rate("readlatency"),
            writes: rate("updatelatency"),
            "transactions of the ensemble": rate("propagation_latency"),
          }}
        />
        <Plot
          title="Mean latency, ms"
          times={times}
          series={{ reads: mean("readlatency"), writes: mean("updatelatency"), fsync: mean("fsynctime") }}
        />
        <Plot
          title="Lag from proposal until applied here, ms"
          times={times}
          series={{ mean: mean("propagation_latency") }}
        />
        <Plot
          title="Sessions"
          times={times}
          series={{ sessions: gauge("global_sessions"), "connections here": gauge("num_alive_connections") }}
        />
      </main>
    </>
  );
}

/** The whole seconds since a Unix time. They count on while a request is under way. */
function useAge(since: number | undefined): number | undefined {
  const [, setTicks] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTicks((ticks) => ticks + 1), 1000);
    return () => clearInterval(timer);
  }, [since]);
  return since === undefined ? undefined : Math.max(0, Math.floor(Date.now() / 1000 - since));
}

function formatAge(seconds: number): string {
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3600)} h`;
}

/** The page's own server does not answer. */
function Outage({ own, shown }: { readonly own: Status; readonly shown: Status | undefined }): VNode | null {
  const others = own.members.filter(({ id, page }) => id !== own.server_id && page !== undefined);
  if (others.length === 0) return null;
  return (
    <div role="note">
      Server {own.server_id}, at this address, does not answer.
      {shown && ` Until it does, this page shows server ${shown.server_id}.`} The other members' pages:{" "}
      {others.map(({ id, page }, i) => [i > 0 && ", ", <a href={page!}>server {id}</a>])}.
    </div>
  );
}

const COLUMNS = { role: "Role", address: "Quorum address", state: "State", lag: "Lag, transactions" };

/** `own` is the id of the page's own server. */
function Members({ status, own }: { readonly status: Status; readonly own: number }): VNode {
  const { members, server_id: self, leader_id: leader } = status;
  return (
    <table class="members">
      {self !== leader && <caption>Only the leader's page knows the other members' state and lag.</caption>}
      <thead>
        <tr>
          {["Member", ...Object.values(COLUMNS)].map((title) => (
            <th>{title}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {members.map(({ id, address, voting, page, state, lag }) => (
          <tr>
            <th>
              {page === undefined || id === own ? `server ${id}` : <a href={page}>server {id}</a>}
              {id === self && (id === own ? " (this one)" : " (shown here)")}
            </th>
            <td data-title={COLUMNS.role}>{id === leader ? <b>leader</b> : voting ? "voter" : "observer"}</td>
            <td data-title={COLUMNS.address}>{address}</td>
            <td data-title={COLUMNS.state} class={state === "disconnected" ? "bad" : ""}>
              {state ?? "–"}
            </td>
            <td data-title={COLUMNS.lag}>{lag ?? "–"}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

document.documentElement.classList.toggle("dark", matchMedia("(prefers-color-scheme: dark)").matches);
render(<App />, document.getElementById("app")!);
