/** A map in a file. Each change is appended at once, so that an interrupted sweep loses nothing that it has set. */
import fs from "node:fs";

export class Store<Value> {
  readonly #file: string;
  readonly #values: Map<string, Value>;

  constructor(file: string, keeps: (value: Value) => boolean = () => true) {
    this.#file = file;
    // What follows the last line end was cut short.
    const lines = fs.existsSync(file) ? fs.readFileSync(file, "utf8").split("\n").slice(0, -1) : [];
    this.#values = new Map(
      lines.map((line) => JSON.parse(line) as [string, Value]).filter(([, value]) => keeps(value)),
    );
    fs.writeFileSync(`${file}.new`, [...this.#values].map((entry) => `${JSON.stringify(entry)}\n`).join(""));
    fs.renameSync(`${file}.new`, file);
  }

  get(key: string): Value | undefined {
    return this.#values.get(key);
  }

  set(key: string, value: Value): Value {
    this.#values.set(key, value);
    fs.appendFileSync(this.#file, `${JSON.stringify([key, value])}\n`);
    return value;
  }
}

/** Which mutations have passed which checks, in one version of core. */
export class Passes {
  readonly has: (mutation: { slot: number }, check: { key: string }) => boolean;
  readonly add: (mutation: { slot: number }, check: { key: string }) => void;

  constructor(file: string, version: string) {
    const store = new Store<string>(file, (value) => value === version);
    this.has = ({ slot }, { key }) => store.get(`${slot} ${key}`) !== undefined;
    this.add = ({ slot }, { key }) => void store.set(`${slot} ${key}`, version);
  }
}
