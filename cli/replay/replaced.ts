/** Keeps a copy of the scenario that `--save` replaces. Users edit such files, and a changed value may leave no trace. */
import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { readScenario, writeScenario } from "../../sim/scenario/file.ts";
import { redirectedStream, writeOutput } from "../options/output.ts";

const DIRECTORY = path.join(".vivarium", "replaced");

/** Call it after `checkOutputs`. Returns the path of the copy, if `file` has another scenario than the text `next`. */
export function copyIfOther(file: string, next: string): string | undefined {
  const isFile = fs.statSync(file, { throwIfNoEntry: false })?.isFile() === true;
  const text = isFile && redirectedStream(file) === undefined ? fs.readFileSync(file, "utf8") : "";
  if (text === "" || normalized(text) === normalized(next)) return undefined;
  const hash = createHash("sha256").update(text).digest("hex").slice(0, 12);
  const copy = path.join(DIRECTORY, `${hash}.json`);
  writeOutput(copy, text, { makesDirectories: true });
  return copy;
}

/** Without the record of a failure, which a replay writes anew. */
function normalized(text: string): string {
  return writeScenario(readScenario(text));
}
