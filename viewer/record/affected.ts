/** Lists the clients behind each sentence of a run's impact, each with the event at which it was affected. */
import { DefaultMap } from "../../sim/base/default-map.ts";
import { formatLength, grouped } from "../../sim/base/text.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { Harm } from "../../sim/timeline/impact/format.ts";
import type { Outcome } from "../../sim/timeline/impact/outcomes.ts";
import { waitOf } from "../../sim/timeline/impact/outcomes.ts";
import type { Item, Line } from "../recording.ts";
import { firstIndex } from "../recording.ts";
import { factOf } from "./facts.ts";
import { lineAbout } from "./lines.ts";

const RESULTS: Readonly<Record<Outcome["result"], string>> = {
  answered: "was answered",
  refused: "was refused",
  "no reply": "got no reply",
  "not sent": "could not be sent",
  pending: "still had no result",
};

/** `items` are in order of time, and so is each list of the result. */
export function affectedBy(harms: readonly Harm[], items: readonly Item[]): Line[][] {
  // By client.
  const requests = new DefaultMap<string, Item[]>(() => []);
  const expiries = new DefaultMap<string, Item[]>(() => []);
  const others = new DefaultMap<string, Item[]>(() => []);
  for (const item of items) {
    const expired = factOf(item, "expiry")?.client;
    if (expired !== undefined) expiries.of(expired).push(item);
    else if (item.kind === "operation") requests.of(item.lane).push(item);
    else if (item.kind === "event" || item.kind === "role") others.of(item.lane).push(item);
  }
  /** Without an item of its own, a line shows the client's latest connection or event. */
  const line = (client: string, at: number, text: string, item = latest(others.of(client), at)): Line =>
    lineAbout(items, item, at, text);
  const micros = (at: number): number => Math.round(at * MICROS_PER_MILLI);
  return harms.map((harm) =>
    [
      ...firstOfEach(harm.disconnections, ({ client, at, lasted }) =>
        line(client, micros(at), `${client} has no connection for ${formatLength(lasted)}`),
      ),
      ...firstOfEach(harm.expiries, ({ client, at }) => {
        // The leader's decision comes before its commit, which the run may not have reached.
        const commit = expiries.of(client).find((item) => item.at >= micros(at));
        return lineAbout(items, commit, commit?.at ?? micros(at), `${client}'s session has expired`);
      }),
      ...firstOfEach(harm.requests, (outcome) => {
        const { client, kind, due, ended, result, error } = outcome;
        const how = `${RESULTS[result]}${error === undefined ? "" : ` (${error})`}`;
        const request = requestOf(requests.of(client), due, ended);
        return line(
          client,
          request?.at ?? due,
          `${client}'s ${kind} ${how} after ${formatLength(waitOf(outcome))}`,
          request,
        );
      }),
    ].sort((a, b) => a.at - b.at),
  );
}

/** A line for each client's first record, which counts its others. */
function firstOfEach<T extends { readonly client: string }>(
  records: readonly T[] = [],
  lineOf: (record: T) => Line,
): Line[] {
  const byClient = new DefaultMap<string, T[]>(() => []);
  for (const record of records) byClient.of(record.client).push(record);
  return Array.from(byClient.values(), (own) => {
    const line = lineOf(own[0]!);
    return own.length === 1 ? line : { ...line, text: `${line.text} (the first of ${grouped(own.length)})` };
  });
}

function latest(items: readonly Item[], at: number): Item | undefined {
  return items[firstIndex(items, (item) => item.at > at) - 1];
}

/** Of the requests that were sent in this period, the one that ended with it, or else the first without a reply. */
function requestOf(requests: readonly Item[], due: number, ended: number): Item | undefined {
  const sent = requests.slice(
    firstIndex(requests, ({ at }) => at >= due),
    firstIndex(requests, ({ at }) => at > ended),
  );
  return sent.find(({ end }) => end === ended) ?? sent.find(({ tone }) => tone === "warn");
}
