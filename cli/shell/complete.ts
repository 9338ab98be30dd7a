/** Tab completion for the shell: command names, options and paths (Java: JLineZNodeCompleter). */
import type { ZooKeeper } from "../../core/client/zookeeper.ts";
import { scanWords } from "./parse.ts";
import { COMMAND_NAMES, optionsOf } from "./session.ts";
import { isEditable } from "./terminal.ts";

/** The result of a readline completer: the candidates, and the part of the line that they would replace. */
export type Completion = [candidates: string[], replaced: string];

/** readline reads no key, not even Ctrl-C, until it has the candidates. */
const WAIT_MS = 2000;
const NEEDS_QUOTES = /\s|\\$/;

export async function complete(zk: ZooKeeper | undefined, line: string): Promise<Completion> {
  const words = scanWords(line);
  const last = words.at(-1)?.end === line.length ? words.pop()! : { text: "", quote: "", start: line.length };
  const [first] = words;
  if (first === undefined || last.text.startsWith("-")) {
    const names = first === undefined ? COMMAND_NAMES : optionsOf(first.text);
    return [names.filter((name) => name.startsWith(last.text)).map((name) => `${name} `), line.slice(last.start)];
  }
  // After a completed `"/a b"`, the user goes on with `/c`.
  const parent = words.at(-1)!.end === last.start ? words.at(-1) : undefined;
  const { start, quote } = parent ?? last;
  const path = (parent?.text ?? "") + last.text;
  if (!path.startsWith("/") || zk === undefined) return [[], line.slice(start)];
  return [quoteAll(await completePath(zk, path), quote), line.slice(start)];
}

/** Paths get no trailing space, because the user may continue with a child. */
async function completePath(zk: ZooKeeper, path: string): Promise<string[]> {
  const slash = path.lastIndexOf("/");
  const parent = slash === 0 ? "/" : path.slice(0, slash);
  const begun = path.slice(slash + 1);
  const children = await zk.getChildren(parent, { signal: AbortSignal.timeout(WAIT_MS) }).catch((): string[] => []);
  const names = children.filter((name) => name.startsWith(begun) && isEditable(name)).sort((a, b) => (a < b ? -1 : 1));
  return names.map((name) => `${parent === "/" ? "" : parent}/${name}`);
}

/** readline inserts what the sorted `paths` have in common, so they are quoted only if that part needs it. */
function quoteAll(paths: string[], typed: string): string[] {
  const [first = "", last = ""] = [paths[0], paths.at(-1)];
  let common = 0;
  while (common < first.length && first[common] === last[common]) common++;
  if (typed === "" && !NEEDS_QUOTES.test(first.slice(0, common))) return paths;
  const quote = [typed || '"', "'", '"'].find((each) => paths.every((path) => !path.includes(each)));
  return quote === undefined ? [] : paths.map((path) => `${quote}${path}${quote}`);
}
