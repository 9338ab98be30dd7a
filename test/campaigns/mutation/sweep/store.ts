/** A map in a file. Each change is appended at once, so that an interrupted sweep loses nothing that it has set. */
import fs from "node:fs";

export class Store<Value> {
  readonly #file: string;
  readonly #values: Map<string, Value>;

  constructor(file: string) {
    this.#file = file;
    // What follows the last line end was cut short.
    const lines = fs.existsSync(file) ? fs.readFileSync(file, "utf8").split("\n").slice(0, -1) : [];
    this.#values = new Map(lines.map((line) => JSON.parse(line) as [string, Value]));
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
