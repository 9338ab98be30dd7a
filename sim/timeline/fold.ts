/** Folds the lines of equal events of many clients into one, such as "20 sessions expire". */
import { DefaultMap } from "../base/default-map.ts";
import { plural } from "../base/text.ts";
import type { Micros } from "../base/time.ts";
import type { Topic, TopicLine } from "./interval.ts";
import { covering } from "./span.ts";

/** After a longer pause, an event begins a new group. */
const PAUSE_MAX: Micros = 10_000_000;
/** Fewer simultaneous faults of one kind keep their lines. */
const FAULTS_MIN = 8;

interface Fold {
  /** A group with fewer clients keeps its lines. */
  readonly clientsMin: number;
  readonly format: (clients: string, events: number) => string;
}

const FOLDS: Partial<Record<Topic, Fold>> = {
  expiry: { clientsMin: 3, format: (_, events) => `${plural(events, "session")} expire` },
  timeout: { clientsMin: 4, format: (clients) => `${clients} close their connections: no reply in time` },
  dropped: { clientsMin: 6, format: (clients) => `servers close the connections of ${clients}` },
  connect: { clientsMin: 6, format: (clients) => `${clients} connect` },
  readOnly: { clientsMin: 3, format: (clients) => `${clients} connect read-only` },
  reconnect: { clientsMin: 6, format: (clients) => `${clients} reconnect` },
};

/** No group spans a fault or a change of leader. */
export function fold(lines: readonly TopicLine[], faults: ReadonlyMap<TopicLine, unknown>): TopicLine[] {
  const groups: TopicLine[][] = [];
  const open = new Map<Topic, TopicLine[]>();
  for (const line of lines) {
    const { topic, weight, at } = line;
    if (topic === "leader" || topic === "election" || faults.has(line)) open.clear();
    if (topic === undefined || weight === "key") continue;
    let group = open.get(topic);
    if (group === undefined || at - group.at(-1)!.at > PAUSE_MAX) {
      group = [];
      open.set(topic, group);
      groups.push(group);
    }
    group.push(line);
  }
  const replaced = new Map(groups.flatMap(replacementsOf));
  return lines.flatMap((line) => replaced.get(line) ?? line);
}

function replacementsOf(group: readonly TopicLine[]): [TopicLine, TopicLine[]][] {
  const first = group[0]!;
  const rule = FOLDS[first.topic!];
  const { size } = new Set(group.flatMap(({ clients = [] }) => clients));
  if (rule === undefined || size < rule.clientsMin) return [];
  const text = rule.format(plural(size, "client"), group.length);
  const folded = { ...first, text, ...covering(group) };
  return group.map((line) => [line, line === first ? [folded] : []]);
}

/** Folds simultaneous faults of one kind into the line of the first. `faults` has the kind of each fault's line. */
export function foldFaults(
  lines: readonly TopicLine[],
  faults: ReadonlyMap<TopicLine, string>,
): { readonly lines: TopicLine[]; readonly faults: ReadonlyMap<TopicLine, string> } {
  const groups = new DefaultMap<string, TopicLine[]>(() => []);
  for (const [line, kind] of faults) if (line.weight !== "key") groups.of(`${line.at} ${kind}`).push(line);
  const kinds = new Map(faults);
  const replaced = new Map<TopicLine, TopicLine[]>();
  for (const group of groups.values()) {
    if (group.length < FAULTS_MIN) continue;
    const first = group[0]!;
    const folded = { ...first, text: `${first.text} (and ${plural(group.length - 1, "more fault")} of this kind)` };
    kinds.set(folded, faults.get(first)!);
    for (const line of group) replaced.set(line, line === first ? [folded] : []);
  }
  return { lines: lines.flatMap((line) => replaced.get(line) ?? line), faults: kinds };
}
