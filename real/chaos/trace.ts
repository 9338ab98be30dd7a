/** Records a chaos run's traffic, output and injected faults (`struck`), for its timeline and HTML page. */
import path from "node:path";
import { stripVTControlCharacters } from "node:util";
import type { ConnId } from "../../core/actor.ts";
import type { Injector } from "../control/injector.ts";
import { Logs } from "../observe/txn-logs.ts";
import { monotonicMicros } from "../servers/messages.ts";
import { PORTS } from "../../sim/wire/tap.ts";
import { DefaultMap } from "../../sim/base/default-map.ts";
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
const TAIL_LINES = 20;
const TAIL_WIDTH = 300;

type Note = { readonly at: Micros; readonly client: string; readonly text: string };

export class Trace {
  readonly #injector: Injector;
  readonly #history = new ClientHistory(
    () => this.#now,
    () => 0,
  );
  readonly #notes: Note[] = [];
  /** The last lines of each client, and the number of those before them. */
  readonly #printed = new DefaultMap<string, { lines: Note[]; leftOut: number }>(() => ({ lines: [], leftOut: 0 }));
  readonly #untap: () => void;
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
    if (!this.#stopped && !this.#truncated && this.#notes.push({ at: this.#now, client, text }) >= REQUESTS_MAX)
      this.#truncate();
  }
  printed(client: string, line: string): void {
    if (this.#stopped || line.trim() === "") return;
    const own = this.#printed.of(client);
    if (own.lines.push({ at: this.#now, client, text: line }) <= PRINTED_MAX) return;
    own.lines.shift();
    own.leftOut++;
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
    const printed = [...this.#printed.values()].flatMap(({ lines }) =>
      lines.map((line) => ({ ...line, text: `prints "${printable(line.text)}"` })),
    );
    for (const { at, client, text } of [...printed, ...this.#notes].sort((a, b) => a.at - b.at)) {
      clock.now = at;
      log.said(client, text);
    }
    const opening = [
      `${name}: ${plural(servers.length, hosts.apache ? "Apache server" : "server")}, ${plural(clients.length, "client")}, ${plural(struck.length, "fault")}.`,
      NOT_DETERMINISTIC,
      ...[...this.#printed].flatMap(([client, { leftOut }]) =>
        leftOut > 0
          ? `Of ${client}'s output, the first ${plural(leftOut, "line")} are left out: see ${client}.log.`
          : [],
      ),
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
    this.#untap();
    this.#injector.ensemble.events.ordered.close();
  }
  get #now(): Micros {
    return monotonicMicros() - this.#injector.ensemble.began;
  }
}

/** The end of a command's output, indented, with a line that repeats only once. `file` has the rest. */
export function tailOf(output: string, file?: string): string[] {
  const lines = output.trim() === "" ? [] : output.trimEnd().split("\n");
  const tail: string[] = [];
  let isCut = false;
  while (lines.length > 0 && tail.length < TAIL_LINES) {
    const line = lines.at(-1)!;
    const times = lines.splice(lines.findLastIndex((other) => other !== line) + 1).length;
    const rest = `${line.length > TAIL_WIDTH ? "…" : ""}${times > 1 && line !== "" ? ` (${times} times)` : ""}`;
    isCut ||= line.length > TAIL_WIDTH;
    tail.unshift(`  | ${printable(line.slice(0, TAIL_WIDTH))}${rest}`);
  }
  const what = lines.length > 0 ? plural(lines.length, "earlier line") : "the ends of long lines";
  return lines.length > 0 || isCut
    ? [`  (${what} left out${file === undefined ? "" : `: see ${file}`})`, ...tail]
    : tail;
}

function printable(line: string): string {
  return stripVTControlCharacters(line).replace(/\p{Cc}/gu, " ");
}
