/** Records a chaos run's traffic, output and injected faults (`struck`), for its timeline and HTML page. */
import path from "node:path";
import { stripVTControlCharacters } from "node:util";
import type { ConnId } from "../../core/actor.ts";
import type { Injector } from "../control/injector.ts";
import { Logs } from "../observe/txn-logs.ts";
import { monotonicMicros } from "../servers/messages.ts";
import { PORTS } from "../../sim/wire/tap.ts";
import type { Micros } from "../../sim/base/time.ts";
import type { TappedEnd } from "../../sim/wire/tap.ts";
import type { Violation } from "../../sim/run/report.ts";
import { scenario } from "../../sim/scenario/scenario.ts";
import { EventLog } from "../../sim/timeline/event-log.ts";
import { plural } from "../../sim/base/text.ts";
import type { Timeline } from "../../sim/timeline/timeline.ts";
import { formatTimeline, buildTimeline } from "../../sim/timeline/timeline.ts";
import { ClientHistory } from "../../sim/workload/history.ts";
import { TrafficLog } from "../../sim/timeline/traffic-log.ts";
import { withSubjects } from "../../sim/timeline/subjects-in-text.ts";

export interface Rendered {
  readonly timeline: string;
  /** What the run page is made from. */
  readonly page: {
    readonly servers: readonly string[];
    readonly clients: readonly string[];
    readonly log: EventLog;
    readonly timeline: Omit<Timeline, "report">;
    readonly violation: Violation;
  };
}

export const NOT_DETERMINISTIC =
  "Runs use real time and are not deterministic: a saved schedule repeats the faults, not the outcome.";
const REQUESTS_MAX = 20_000;
const BYTES_MAX = 64 * 1024 * 1024;
const PRINTED_MAX = 200;

export class Trace {
  readonly #injector: Injector;
  readonly #history = new ClientHistory(
    () => this.#now,
    () => 0,
  );
  readonly #notes: { readonly at: Micros; readonly client: string; readonly text: string }[] = [];
  readonly #untap: () => void;
  #printed = 0;
  #stopped = false;
  #truncated = false;

  constructor(injector: Injector) {
    this.#injector = injector;
    const { network, names } = injector.ensemble;
    const traffic = new TrafficLog(this.#history);
    const ids = new Map<TappedEnd, ConnId>();
    const known = new Set<string>();
    let total = 0;
    this.#untap = network.onForward((side, to, bytes) => {
      if (!side.to.endsWith(`:${PORTS.client}`)) return;
      const clientEnd = names.includes(to) ? side : side.peer!;
      const client = clientEnd.host.name;
      if (!known.has(client)) traffic.started(client);
      known.add(client);
      if (!ids.has(clientEnd)) ids.set(clientEnd, ids.size as ConnId);
      if (clientEnd === side) traffic.sent(client, ids.get(clientEnd)!, side.to, bytes);
      else traffic.received(client, ids.get(clientEnd)!, bytes);
      total += bytes.length;
      if (total > BYTES_MAX || this.#history.calls.length >= REQUESTS_MAX) this.#truncate();
    });
  }

  note(client: string, text: string): void {
    if (!this.#stopped && this.#notes.push({ at: this.#now, client, text }) >= REQUESTS_MAX) this.#truncate();
  }
  printed(client: string, line: string): void {
    if (line.trim() !== "" && this.#printed++ < PRINTED_MAX) this.note(client, `prints "${printable(line)}"`);
  }
  stop(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#untap();
    this.#injector.ensemble.events.ordered.close();
  }

  /** Reads the logs of the stopped servers, which show the writes that were committed without a reply. */
  render(name: string, reported: Violation, directory: string): Rendered {
    const { ensemble, hosts, struck } = this.#injector;
    const { servers, clients } = hosts;
    const logs = new Logs(path.join(directory, "logs"));
    if (!this.#truncated) {
      logs.keep(ensemble.world.servers);
      logs.read(() => {});
    }
    const log = new EventLog();
    const clock = { now: 0 };
    log.attach(clock, this.#history, logs);
    ensemble.events.ordered.deliver(ensemble.began, [log], (at) => (clock.now = at));
    for (const { at, client, text } of this.#notes) {
      clock.now = at;
      log.said(client, text);
    }
    const opening = [
      `${name}: ${plural(servers.length, "server")}, ${plural(clients.length, "client")}, ${plural(struck.length, "fault")}.`,
      NOT_DETERMINISTIC,
      ...(this.#truncated
        ? [`Recording stopped at its limit of ${REQUESTS_MAX} requests or ${BYTES_MAX >> 20} MiB.`]
        : []),
    ];
    const described = scenario({ name, voters: servers.length, calmAt: Infinity });
    const violation = withSubjects(reported, [...servers, ...clients], this.#history);
    const timeline = { ...buildTimeline(described, log, { violation, end: "" }, { full: true }), opening };
    return { timeline: `${formatTimeline(timeline)}\n`, page: { servers, clients, log, timeline, violation } };
  }

  #truncate(): void {
    this.#truncated = true;
    this.stop();
  }
  get #now(): Micros {
    return monotonicMicros() - this.#injector.ensemble.began;
  }
}

/** The end of a command's output, indented. */
export function tailOf(output: string): string[] {
  const lines = output.trim() === "" ? [] : output.trimEnd().split("\n");
  return lines.slice(-20).map((line) => `  | ${printable(line.slice(0, 300))}`);
}

function printable(line: string): string {
  return stripVTControlCharacters(line).replace(/\p{Cc}/gu, " ");
}
