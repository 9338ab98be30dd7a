/** The shell command that reruns a failed test. */
import path from "node:path";
import vm from "node:vm";
import type { RunningTest } from "../settings.ts";

/** Without `test`, the command reruns the current script. */
export function commandFor(
  test: RunningTest | undefined,
  { argv, execArgv }: Pick<NodeJS.Process, "argv" | "execArgv">,
): string {
  if (test === undefined) {
    const words = argv.slice(1).map((word, at) => (at === 0 ? path.relative("", word) : word));
    return ["node", ...execArgv, ...words].map(quoted).join(" ");
  }
  const { name, file } = test;
  const esm = "SourceTextModule" in vm ? "NODE_OPTIONS=--experimental-vm-modules " : "";
  const runner = test.runner === "jest" ? `${esm}npx jest` : "npx vitest run";
  const command = `${runner}${file === undefined ? "" : ` ${quoted(path.relative("", file))}`}`;
  if (name === undefined) return command;
  // Vitest says "suite > test", and `-t` takes a regular expression for "suite test". A title may hold " > " itself, and
  // one that begins with a dash would be taken for an option.
  const pattern = name.replace(/^-|[$()*+.?[\\\]^{|}]/g, "\\$&").replaceAll(" > ", " .*");
  return `${command} -t '${pattern.replaceAll("'", ".")}'`;
}

function quoted(word: string): string {
  return /^[\w%+,./:=@^-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}
