/** Shows the progress of `vivarium explore`: one line that is redrawn on a terminal, or else a line every 10 s. */
import { clearLine, cursorTo } from "node:readline";
import type { Tally } from "../../sim/explore/tally.ts";

import { grouped, plural } from "../../sim/base/text.ts";

const REDRAW_MS = 200;
const PRINT_MS = 10_000;
const BAR_COLUMNS = 20;

export interface Progress {
  readonly tally: Tally;
  /** From 0 to 1. */
  readonly done: number;
  /** Time since this process started or resumed the exploration. */
  readonly milliseconds: number;
}

/** Writes to stderr, so that stdout holds only the results. */
export class ProgressLine {
  readonly #progress: () => Progress;
  /** The counts at the time of resuming, which the rates exclude. */
  readonly #before: Pick<Tally, "count" | "events" | "simulated"> & Pick<Progress, "done">;
  readonly #timer: NodeJS.Timeout;

  constructor(progress: () => Progress) {
    this.#progress = progress;
    const { tally, done } = progress();
    this.#before = { count: tally.count, events: tally.events, simulated: tally.simulated, done };
    this.#timer = setInterval(() => this.#draw(), process.stderr.isTTY ? REDRAW_MS : PRINT_MS);
  }

  /** Erases the line before other output. The timer draws it again. */
  clear(): void {
    if (!process.stderr.isTTY) return;
    clearLine(process.stderr, 0);
    cursorTo(process.stderr, 0);
  }
  end(): void {
    clearInterval(this.#timer);
    this.clear();
  }

  #draw(): void {
    const text = this.#text();
    if (!process.stderr.isTTY) return void process.stderr.write(`${text}\n`);
    this.clear();
    process.stderr.write(text.slice(0, process.stderr.columns - 1));
  }

  #text(): string {
    const { tally, done, milliseconds } = this.#progress();
    const before = this.#before;
    const perSecond = (now: number, then: number): string => formatRate(((now - then) * 1000) / milliseconds);
    const left = ((milliseconds / 1000) * (1 - done)) / (done - before.done);
    // What matters most comes first: a narrow terminal shows the beginning.
    return [
      `${bar(done)}${Math.floor(done * 100)}%`,
      plural(tally.failures, "failure"),
      `${plural(tally.count, "seed")}, ${perSecond(tally.count, before.count)}/s`,
      done > before.done ? `${formatSpan(left)} left` : `${formatSpan(milliseconds / 1000)} so far`,
      `${tally.marks} branches`,
      `${perSecond(tally.simulated / 1000, before.simulated / 1000)} simulated s/s`,
      `${perSecond(tally.events, before.events)} events/s`,
    ].join(" · ");
  }
}

/** "0.042", "2.5", "1,200". */
export function formatRate(rate: number): string {
  return rate < 10 ? String(Number(rate.toPrecision(2))) : grouped(rate);
}

/** "45 s", "12 min 5 s", "7 h 11 min". */
export function formatSpan(seconds: number): string {
  const whole = Math.round(seconds);
  if (whole < 60) return `${whole} s`;
  if (whole < 3600) return `${Math.floor(whole / 60)} min ${whole % 60} s`;
  const minutes = Math.round(whole / 60);
  return `${grouped(Math.floor(minutes / 60))} h ${minutes % 60} min`;
}

function bar(done: number): string {
  const full = Math.floor(done * BAR_COLUMNS);
  return process.stderr.isTTY ? "█".repeat(full) + `${"░".repeat(BAR_COLUMNS - full)} ` : "";
}
