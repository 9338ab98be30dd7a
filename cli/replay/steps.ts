/** `vivarium replay --step`: prints a timeline one line per key press. */
import { readAnswers } from "../options/answers.ts";

export interface Stop {
  /** Microseconds since the simulation began. */
  readonly at: number;
  readonly text: string;
}

const HELP = "enter: next, a number: so many, q: end";

/** Prints lines until the last one, `q`, or the end of `input`. `serverStates` describes each server at an instant. */
export async function walk(
  stops: readonly Stop[],
  serverStates: (at: number) => readonly string[],
  input: NodeJS.ReadableStream & { readonly isTTY?: boolean },
  output: NodeJS.WritableStream,
): Promise<void> {
  const lines = readAnswers({ input, output, prompt: input.isTTY === true ? `(${HELP}) ` : "" });
  let next = 0;
  let shown = "";
  // Buffered lines are still read after the input has closed.
  let ended = false;
  lines.once("close", () => (ended = true));
  const advance = (count: number): void => {
    const end = Math.min(next + count, stops.length);
    for (; next < end; next++) output.write(`${stops[next]!.text}\n`);
    // Show the servers' state just before the next line.
    const at = next < stops.length ? Math.max(stops[next]!.at - 1, stops[next - 1]!.at) : Infinity;
    const servers = serverStates(at)
      .map((line) => `          | ${line}\n`)
      .join("");
    if (servers !== shown) output.write(servers);
    shown = servers;
  };
  if (stops.length > 0) advance(1);
  if (next >= stops.length) return lines.close();
  lines.prompt();
  for await (const line of lines) {
    const word = line.trim();
    if (word === "q") break;
    if (word === "" || /^[1-9]\d*$/.test(word)) advance(word === "" ? 1 : Number(word));
    else output.write(`${HELP}\n`);
    if (next >= stops.length) break;
    if (!ended) lines.prompt();
  }
  lines.close();
}
