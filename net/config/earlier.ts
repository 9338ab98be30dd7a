/** The configurations that reconfigurations have replaced. Only they have the line of a member that is not listed now. */
import fs from "node:fs";
import path from "node:path";
import { readTextFile } from "../system/read-file.ts";

export interface EarlierConfig {
  readonly file: string;
  /** As a whole zoo.cfg. */
  readonly text: string;
}

/** From `zoo.cfg.bak` and `zoo.cfg.dynamic*` beside `file`, whose text is `current`. The newest comes first. */
export function earlierConfigs(file: string, current: string): EarlierConfig[] {
  const [directory, name] = [path.dirname(file), path.basename(file)];
  const settings = current.replaceAll(/^\s*dynamicConfigFile\b.*$/gm, "");
  try {
    return fs
      .readdirSync(directory)
      .filter((each) => each === `${name}.bak` || each.startsWith(`${name}.dynamic`))
      .map((each) => path.join(directory, each))
      .map((each) => ({ each, time: fs.statSync(each, { throwIfNoEntry: false })?.mtimeMs }))
      .filter(({ time }) => time !== undefined)
      .sort((a, b) => b.time! - a.time!)
      .map(({ each }) => ({ file: each, text: `${each.endsWith(".bak") ? "" : settings}\n${readTextFile(each)}` }));
  } catch {
    return [];
  }
}
