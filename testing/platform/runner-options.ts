/**
 * The options with which vitest or jest has found and loaded this test. Neither passes them to its workers, so they are
 * read from the command line of the runner's main process.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";

type Runner = "vitest" | "jest";

/** The options that decide which files run and how they load, by the number of values that they take. */
const KEPT: Readonly<Record<Runner, Readonly<Record<"none" | "one" | "many", readonly string[]>>>> = {
  vitest: {
    none: ["--globals", "--dom"],
    one: ["--config", "-c", "--root", "-r", "--dir", "--project", "--workspace", "--environment", "--mode"],
    many: [],
  },
  jest: {
    none: [],
    one: [
      "--config",
      "-c",
      "--rootDir",
      "--preset",
      "--transform",
      "--moduleNameMapper",
      "--resolver",
      "--env",
      "--testEnvironment",
      "--globals",
      "--globalSetup",
      "--globalTeardown",
    ],
    many: [
      "--projects",
      "--selectProjects",
      "--roots",
      "--testMatch",
      "--testRegex",
      "--transformIgnorePatterns",
      "--modulePaths",
      "--moduleDirectories",
      "--moduleFileExtensions",
      "--setupFiles",
      "--setupFilesAfterEnv",
    ],
  },
};
const PS_TIMEOUT_MS = 2000;

/** Empty if the command line cannot be read. */
export function runnerOptions(runner: Runner): string[] {
  const sources = [
    () => process.argv,
    // A worker thread has an `argv` of its own.
    () => commandLineOf(process.pid),
    () => commandLineOf(process.ppid),
    () => wordsOf(process.env["npm_lifecycle_script"] ?? ""),
  ];
  for (const read of sources) {
    const options = optionsIn(read(), runner);
    if (options !== undefined) return options;
  }
  return [];
}

/** Undefined if the command does not start `runner`. */
export function optionsIn(command: readonly string[], runner: Runner): string[] | undefined {
  const start = command.findIndex((word) => new RegExp(`(^|[/\\\\])${runner}(\\.[cm]?js)?$`).test(word));
  if (start < 0) return undefined;
  const { none, one, many } = KEPT[runner];
  const kept: string[] = [];
  let valuesLeft = 0;
  for (const word of command.slice(start + 1)) {
    if (/^[&|;<>]/.test(word)) break;
    if (word.startsWith("-")) {
      const [name = "", value] = word.split("=");
      valuesLeft = many.includes(name) ? Infinity : Number(one.includes(name) && value === undefined);
      if ([...none, ...one, ...many].includes(name)) kept.push(word);
    } else if (valuesLeft-- > 0) kept.push(word);
  }
  return kept;
}

function commandLineOf(pid: number): string[] {
  try {
    if (process.platform === "linux") return readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0").filter(Boolean);
    if (process.platform === "win32") return [];
    const options = { encoding: "utf8", stdio: "pipe", timeout: PS_TIMEOUT_MS } as const;
    return wordsOf(execFileSync("ps", ["-ww", "-o", "args=", "-p", `${pid}`], options));
  } catch {
    return [];
  }
}

function wordsOf(command: string): string[] {
  return (command.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? []).map((word) => word.replace(/(["'])(.*?)\1/g, "$2"));
}
