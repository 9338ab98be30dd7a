/** Edits of a scenario file that may be invalid. A scenario's `calmAt` is the time at which all faults heal. */

export type Fields = Readonly<Record<string, unknown>>;
export interface FaultEntry extends Fields {
  readonly when: Fields;
  readonly fault: Fields;
}
export interface ScenarioFile extends Fields {
  readonly seed: unknown;
  readonly calmAt: unknown;
  readonly faults: readonly FaultEntry[];
}

const DEFAULTS = { seed: 1, calmAt: 3000, faults: [] };
/** After a fault without a length, or one that lasts until the heal. */
const RECOVERY = 1000;
/** The fields that add up to a fault's length. */
const LENGTHS = ["lasts", "down", "age", "stale"];

/** Undefined unless the text is plain JSON whose faults can be shown as fields. */
export function parseFile(text: string): ScenarioFile | undefined {
  try {
    const parsed: unknown = JSON.parse(text);
    if (!isRecord(parsed)) return undefined;
    const file: ScenarioFile = { ...DEFAULTS, ...parsed };
    return file.faults.every(({ when, fault }) => isRecord(when) && isRecord(fault)) ? file : undefined;
  } catch {
    return undefined;
  }
}

/** Adds or replaces a fault. Postpones the heal, if that would come before the fault has ended. */
export function withFault(file: ScenarioFile, index: number, entry: FaultEntry): ScenarioFile {
  const { calmAt, faults } = file;
  const edited = { ...file, faults: faults.toSpliced(index, 1, entry) };
  if (typeof calmAt !== "number") return edited;
  const { at } = entry.when;
  const length = lengthOf(entry);
  // A trigger fires before the heal, so a fault that fitted still fits if the heal moves by its growth.
  if (at === undefined) return { ...edited, calmAt: calmAt + Math.max(0, length - lengthOf(faults[index])) };
  if (typeof at !== "number" || (at < calmAt && at + length <= calmAt)) return edited;
  return { ...edited, calmAt: Math.ceil(at + (length > 0 ? length + 1 : RECOVERY)) };
}

/** How long a fault really lasts, if the heal ends it early. */
export function cutShortTo({ calmAt }: ScenarioFile, entry: FaultEntry): number | undefined {
  const { at } = entry.when;
  if (typeof at !== "number" || typeof calmAt !== "number") return undefined;
  return at < calmAt && at + lengthOf(entry) > calmAt ? calmAt - at : undefined;
}

/** Zero for a fault that lasts "forever", which means until the heal. */
function lengthOf(entry: FaultEntry | undefined): number {
  const lengths = LENGTHS.map((key) => entry?.fault[key] ?? 0);
  return lengths.every((length) => typeof length === "number") ? lengths.reduce((a, b) => a + b) : 0;
}

function isRecord(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
