/** Words a warning from its row of the table. */
import type { Millis } from "../../core/actor.ts";
import { WARNINGS } from "./table.ts";

export type Level = keyof typeof WARNINGS;
export type WarningId = { [L in Level]: keyof (typeof WARNINGS)[L] }[Level];
type RowOf<Id extends WarningId> = Extract<(typeof WARNINGS)[Level], Record<Id, readonly string[]>>[Id];
type NamesIn<Text> = Text extends `${string}<${infer Name}>${infer Rest}` ? Name | NamesIn<Rest> : never;
type Fact = string | number | undefined;
export type Facts<Id extends WarningId> = Readonly<Record<NamesIn<RowOf<Id>[number]>, Fact>>;

export interface Warning {
  readonly id: WarningId;
  readonly level: Level;
  /** The same for all warnings with one cause, in any run. */
  readonly key: string;
  readonly message: string;
  /** The message and the remedy. */
  readonly text: string;
  /** Another warning about the same failure. An entry of `intended` that matches it silences this one too. */
  readonly silencedWith?: Wording;
  /** The failure at which a replay of the run stops. */
  readonly stop?: ReplayStop;
  /** Texts for `intended`: one that matches this failure, and one that matches all failures of its process or check. */
  readonly quotes?: Quotes;
  /** Its run has not recorded the place, so an entry of `intended` that quotes the place cannot match it. */
  readonly lacksPlace?: boolean;
}

export type Wording = Pick<Warning, "id" | "message" | "text">;

export interface ReplayStop {
  readonly property: string;
  readonly what: string;
  /** Default: the end of the run. */
  readonly at?: Millis;
}

export interface Quotes {
  readonly narrow: string | RegExp;
  readonly wide: string | RegExp;
}

export const LEVELS = Object.keys(WARNINGS) as readonly Level[];

export function warning<Id extends WarningId>(id: Id, facts: Facts<Id>, key?: string): Warning {
  const level = LEVELS.find((one) => id in WARNINGS[one])!;
  const factOf = (name: string): Fact => Reflect.get(facts, name);
  const [message, remedy] = (Reflect.get(WARNINGS[level], id) as readonly string[]).map((template) =>
    template
      .replace(/\[(.*?<(\w+)>.*?)\]/g, (_, part: string, name: string) => (factOf(name) === undefined ? "" : part))
      .replace(/<(\w+)>/g, (_, name: string) => String(factOf(name))),
  );
  const text = `${message} ${remedy}`;
  return { id, level, key: key ?? text, message: message!, text };
}

/** As the console shows it. The id ends the first line, because a command may follow. */
export function withId({ id, text }: Pick<Warning, "id" | "text">): string {
  return text.replace(/$/m, ` [${id}]`);
}
