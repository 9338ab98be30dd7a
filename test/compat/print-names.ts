/** Prints `names.json` for the built checkout, with one place on each line. */
import { documentedNames } from "./names.ts";

const lines = Object.entries(await documentedNames()).map((entry) =>
  entry.map((part) => JSON.stringify(part)).join(": "),
);
console.log(`{\n  ${lines.join(",\n  ")}\n}`);
