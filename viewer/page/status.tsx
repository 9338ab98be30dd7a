/** The status page of a real server. It polls the admin command `status` and keeps the last minutes in the browser. */
import type { VNode } from "preact";
import { render } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Plot } from "./plot.tsx";
import "./status.css";

/** The reply of net/http/status-page.ts. */
interface Status {
  readonly server_id: number;
  readonly server_state: string;
  readonly version: string;
  readonly last_zxid?: string;
  readonly leader_id?: number;
  readonly waiting?: { readonly reason: string; readonly command: string };
  readonly members: readonly { id: number; address: string; voting: boolean; state?: string; lag?: number }[];
  readonly metrics: Readonly<Record<string, number>>;
}
interface Sample {
  /** Unix time in seconds. */
  readonly at: number;
  /** Undefined if the server did not answer. */
  readonly status: Status | undefined;
}

const POLL_MS = 1000;
const SAMPLES_MAX = 300;
const TILES = {
  Sessions: "global_sessions",
  Connections: "num_alive_connections",
  Nodes: "znode_count",
  Watches: "watch_count",
  "Outstanding requests": "outstanding_requests",
};

function useSamples(): readonly Sample[] {
  const [samples, setSamples] = useState<readonly Sample[]>([]);
  useEffect(() => {
    const url = document.querySelector("data")!.value;
    const poll = async (): Promise<void> => {
      const status = await fetch(url, { signal: AbortSignal.timeout(3 * POLL_MS) })
        .then((response) => response.json() as Promise<Status>)
        .catch(() => undefined);
      setSamples((before) => [...before.slice(1 - SAMPLES_MAX), { at: Date.now() / 1000, status }]);
      setTimeout(() => void poll(), POLL_MS);
    };
    void poll();
  }, []);
  return samples;
}

function App(): VNode {
  const samples = useSamples();
  const status = samples.at(-1)?.status;
  const times = samples.map(({ at }) => at);
  const gauge = (name: string): number[] => samples.map((sample) => sample.status?.metrics[name] ?? NaN);
  // A counter that went back was reset, which leaves a gap.
  const growth = (values: number[]): number[] =>
    values.map((value, i) => (value >= values[i - 1]! ? value - values[i - 1]! : NaN));
  const ratio = (a: number[], b: number[]): number[] => a.map((value, i) => value / b[i]!);
  const rate = (name: string): number[] => ratio(growth(gauge(`cnt_${name}`)), growth(times));
  const mean = (name: string): number[] => ratio(growth(gauge(`sum_${name}`)), growth(gauge(`cnt_${name}`)));
  const silence = samples.length === 0 ? "Loading…" : "The server does not answer";
  return (
    <>
      <header class={status?.last_zxid ? "passed" : "failed"}>
        <small>
          <span>Vivarium at {location.host}</span>
          <span>{status?.version}</span>
        </small>
        <h1>{status ? `Server ${status.server_id}: ${status.server_state}` : silence}</h1>
      </header>
      <main>
        {status?.waiting && (
          <section class="waiting">
            <p>Waiting: {status.waiting.reason}.</p>
            <code>{status.waiting.command}</code>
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
        {status && status.members.length > 0 && <Members {...status} />}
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

function Members({ members, server_id: self, leader_id: leader }: Status): VNode {
  return (
    <table>
      {self !== leader && <caption>Only the leader's page knows the other members' state and lag.</caption>}
      <thead>
        <tr>
          {["Member", "Role", "Quorum address", "State", "Lag, transactions"].map((title) => (
            <th>{title}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {members.map(({ id, address, voting, state, lag }) => (
          <tr>
            <th>
              server {id}
              {id === self && " (this one)"}
            </th>
            <td>{id === leader ? <b>leader</b> : voting ? "voter" : "observer"}</td>
            <td>{address}</td>
            <td class={state === "disconnected" ? "bad" : ""}>{state ?? "–"}</td>
            <td>{lag ?? "–"}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

document.documentElement.classList.toggle("dark", matchMedia("(prefers-color-scheme: dark)").matches);
render(<App />, document.getElementById("app")!);
