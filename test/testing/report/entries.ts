/** Reads the list "Causes" of a report. */
import type { World } from "../../../testing/index.ts";
import { simulate } from "../../../testing/index.ts";
import { failAndReplay, ONCE } from "../failure.ts";

export interface Entry {
  /** In seconds. */
  readonly at: number;
  readonly text: string;
}

/** Also checks that recording does not change the run. */
export async function entriesOf(body: (world: World) => unknown, options: object = {}): Promise<Entry[]> {
  const { message } = await failAndReplay(() => simulate({ ...ONCE, ...options }, body));
  const list = /^Causes:\n([^]*?)\n\n/m.exec(message)?.[1] ?? "";
  return list
    .split(/^ {1,2}\d+\. +(?=\d+\.\d{3} )/m)
    .slice(1)
    .map((entry) => ({ at: parseFloat(entry), text: entry.replace(/^\S+/, "").replace(/\s+/g, " ").trim() }));
}

export function matching(entries: readonly Entry[], pattern: RegExp): Entry[] {
  return entries.filter(({ text }) => pattern.test(text));
}
