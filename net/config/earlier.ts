/** The configurations that reconfigurations have replaced. Only they have the line of a member that is not listed now. */
import fs from "node:fs";
import path from "node:path";
import { printable } from "../../core/base/printable.ts";
import { readTextFile } from "../system/read-file.ts";
import { parseProperties } from "./properties.ts";

export interface EarlierConfig {
  readonly file: string;
  /** As a whole zoo.cfg. */
  readonly text: string;
}

export interface EarlierLine {
  readonly file: string;
  readonly line: string;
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

/** The newest `server.N` line for `serverId` in the earlier configurations of `file`. */
export function earlierMemberLine(file: string, serverId: number): EarlierLine | undefined {
  for (const earlier of earlierConfigs(file, "")) {
    const read = parseProperties(earlier.text);
    if (read.kind === "malformed") continue;
    const found = read.properties.findLast(({ key }) => Number(/^server\.(\d+)$/.exec(key)?.[1]) === serverId);
    if (found !== undefined) return { file: earlier.file, line: printable(`${found.key}=${found.value}`) };
  }
  return undefined;
}
