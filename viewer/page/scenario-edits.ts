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
const CALM_AT_MAX = 86_400_000;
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

/** The scenario of a saved run's text, and the planted bugs that it records. Other text stays as it is. */
export function withoutRecord(text: string): { readonly scenario: string; readonly mutants?: string[] } {
  const { version: _version, failure, mutants, ...file } = (parseFile(text) ?? {}) as Fields;
  const recorded = mutants ?? (failure as Fields | undefined)?.["mutants"];
  if (!Array.isArray(recorded) || !recorded.every((name) => typeof name === "string")) return { scenario: text };
  return { scenario: JSON.stringify(file), mutants: recorded };
}

/**
 * Adds or replaces a fault, and moves the heal so that it comes after the fault's end. It does not move before `earliest`,
 * nor into another fault.
 */
export function withFault(file: ScenarioFile, index: number, entry: FaultEntry, earliest: number): ScenarioFile {
  const { calmAt, faults } = file;
  const edited = { ...file, faults: faults.toSpliced(index, 1, entry) };
  if (typeof calmAt !== "number" || !Number.isFinite(earliest)) return edited;
  const neededBy = (one: FaultEntry, growth: number): number => {
    const { at } = one.when;
    const length = lengthOf(one);
    // A trigger fires before the heal, so a fault that fitted still fits if the heal moves by its growth.
    if (at === undefined) return length + Math.abs(growth) > 0 ? calmAt + growth : 0;
    if (typeof at !== "number" || (at < earliest && at + length <= earliest)) return 0;
    return Math.ceil(at + (length > 0 ? length + 1 : RECOVERY));
  };
  const others = faults.toSpliced(index, 1).map((one) => Math.min(neededBy(one, 0), calmAt));
  const own = neededBy(entry, lengthOf(entry) - lengthOf(faults[index]));
  return { ...edited, calmAt: [...others, own > CALM_AT_MAX ? 0 : own].reduce((a, b) => Math.max(a, b), earliest) };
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
