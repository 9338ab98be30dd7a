/**
 * Runs every example in the manual and compares its output. Commands use the built CLI and a server on its own port;
 * scripts run in Node. A block in an unknown language fails, so that none is skipped silently.
 */
import type { ChildProcess } from "node:child_process";
import { execFile, spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { once } from "node:events";
import { tmpdir } from "node:os";
import path from "node:path";
import * as readline from "node:readline";
import { beforeAll, describe, expect, test } from "vitest";
import { withoutProgress } from "../support/launch.ts";
import { parseConfig } from "../../net/config/file.ts";
import { BUILT_COMMAND, projectFiles, ROOT } from "../support/project.ts";
import type { Block } from "./blocks.ts";
import { blocksOf, exchangesOf, writeFileOf } from "./blocks.ts";
import { fullTest } from "../support/size.ts";

const PAGES = projectFiles().filter((file) => /^(README|docs\/.*)\.md$/.test(file));
/** Their examples search many seeds. Other pages have each kind of block that these have. */
const LONG_PAGES = [
  "simulator/replay",
  "start/tutorial",
  "testing/fast-check",
  "simulator/scenarios",
  "testing/torture",
  "testing/faults",
  "testing/debugging",
].map((name) => `docs/${name}.md`);
const blocksIn = (page: string): Block[] => blocksOf(readFileSync(path.join(ROOT, page), "utf8"));
const SCRIPTS = (
  JSON.parse(readFileSync(path.join(ROOT, "package.json"), "utf8")) as {
    readonly scripts: Readonly<Record<string, string>>;
  }
).scripts;

/** A new working directory for each page, with the files that the page creates and a vivarium and npx that run the build. */
let place: string;
let port = 0;
/** A page with such a block gets a server. */
const USES_SERVER = /(localhost|127\.0\.0\.1):2181|vivarium (shell|data)\b/;

test("README begins with the commands to start and to test", () => {
  const lines = blocksIn("README.md")[0]!.text.split("\n");
  expect(lines.map((line) => line.replace(/\s*#.*/, ""))).toEqual(["npm ci && npm start", "npm ci && npm test"]);
});

for (const page of PAGES) {
  const blocks = blocksIn(page);
  const runnable = blocks.filter(({ language, notRun }) => !notRun && language !== "text" && language !== "");
  if (runnable.length === 0) continue;
  describe(page, () => {
    beforeAll(async () => {
      place = realpathSync(mkdtempSync(path.join(tmpdir(), "vivarium-docs-")));
      const start = `exec "${process.execPath}" "${BUILT_COMMAND}" "$@"\n`;
      writeFileSync(path.join(place, "vivarium"), `#!/bin/sh\n${start}`, { mode: 0o755 });
      writeFileSync(path.join(place, "npx"), `#!/bin/sh\nshift\n${start}`, { mode: 0o755 });
      const needsServer = runnable.some(({ text }) => USES_SERVER.test(text));
      const started = needsServer ? await serve(["--port", "0", "--data", "data"]) : undefined;
      port = started?.port ?? 2181;
      return async () => {
        if (started !== undefined) await stop(started.server);
        rmSync(place, { recursive: true });
      };
    });
    for (const block of runnable) {
      (LONG_PAGES.includes(page) ? fullTest : test)(`line ${block.line}: ${block.language} works`, () =>
        check(block, blocks[blocks.indexOf(block) + 1]),
      );
    }
  });
}

async function check(block: Block, next: Block | undefined): Promise<void> {
  if (block.file !== undefined) {
    install("fast-check");
    return writeFileOf(block, place);
  }
  switch (block.language) {
    case "sh":
      for (const line of block.text.split("\n")) await checkCommands(line.replace(/\s*#.*/, ""));
      return;
    case "console":
      return checkTranscript(block);
    case "js":
      return block.text.includes('from "vitest"') ? checkFailingTest(block, next!) : checkScript(block, next);
    case "properties":
      return checkConfiguration(block);
    case "json":
      return void JSON.parse(block.text);
    default:
      expect.fail(`blocks of ${block.language} are not checked: put <!-- not run: REASON --> above it`);
  }
}

/** The npm scripts must exist; servers must start, and stop on request. */
async function checkCommands(line: string): Promise<void> {
  for (const command of line.split(" && ")) {
    const words = command.trim().split(/\s+/);
    if (words[0] === "npm") {
      const script = words[1] === "run" ? words[2]! : words[1]!;
      expect(["ci", "pack", ...Object.keys(SCRIPTS)]).toContain(script);
    } else if (command.startsWith("npx vivarium serve")) {
      const started = await serve(words.slice(3));
      expect(await stop(started.server)).toBe(0);
    } else if (words[0] !== "cd") {
      const { code, output } = await shell(command);
      expect(code, output).toBe(0);
    }
  }
}

async function checkTranscript(block: Block): Promise<void> {
  for (const { command, output } of exchangesOf(block.text)) {
    const result = await shell(command);
    expect(normal(result.output, block.varies), command).toBe(normal(output, block.varies));
  }
}

async function checkScript(block: Block, next: Block | undefined): Promise<void> {
  // In the package's own directory `import "vivarium"` means the package.
  const node = spawn(process.execPath, ["--input-type=module"], { cwd: ROOT, stdio: ["pipe", "pipe", "pipe"] });
  const ended = finished(node);
  node.stdin.end(onOurPort(block.text));
  const { code, output } = await ended;
  expect(code, output).toBe(0);
  if (next?.language !== "text") return expect(output).toBe("");
  expect(normal(output, next.varies)).toBe(normal(next.text, next.varies));
}

/** A test that is shown to fail: vitest reports the text of the next block. */
async function checkFailingTest(block: Block, next: Block): Promise<void> {
  install("vitest", "@fast-check");
  writeFileSync(path.join(place, "lock.test.js"), block.text);
  // As in an installed package, vitest leaves Vivarium's modules to Node.
  writeFileSync(
    path.join(place, "vitest.config.mjs"),
    "export default { test: { server: { deps: { external: [/dist/] } } } };",
  );
  const { code, output } = await shell(`"${process.execPath}" node_modules/vitest/vitest.mjs run --no-color`);
  expect(normal(output, next.varies)).toContain(normal(next.text, next.varies));
  expect(code).toBe(1);
}

/** Makes the page's directory a project with Vivarium and these packages or scopes. */
function install(...names: string[]): void {
  if (mkdirSync(path.join(place, "node_modules"), { recursive: true }) === undefined) return;
  symlinkSync(ROOT, path.join(place, "node_modules/vivarium"));
  for (const name of names) symlinkSync(path.join(ROOT, "node_modules", name), path.join(place, "node_modules", name));
}

/** It must parse without a warning, and becomes the page's zoo.cfg. */
function checkConfiguration(block: Block): void {
  const data = path.join(place, "zookeeper");
  mkdirSync(data, { recursive: true });
  writeFileSync(path.join(data, "myid"), "1\n");
  expect(parseConfig(block.text.replace("./zookeeper", data), "README.md").notes).toEqual([]);
  writeFileSync(path.join(place, "zoo.cfg"), block.text.replace(/^((?:secureC|c)lientPort)=\d+/gm, "$1=0"));
}

function onOurPort(text: string): string {
  return text.replaceAll("localhost:2181", `127.0.0.1:${port}`).replaceAll("127.0.0.1:2181", `127.0.0.1:${port}`);
}

function normal(text: string, varies: RegExp | undefined): string {
  const plain = text.trimEnd().replaceAll(`127.0.0.1:${port}`, "127.0.0.1:2181");
  return varies === undefined ? plain : plain.replace(varies, "…");
}

interface Finished {
  readonly code: number | null;
  readonly output: string;
}

/** Both streams, as on a terminal. */
function shell(command: string): Promise<Finished> {
  const here = command.replace(/\bnpx vivarium shell\b/g, "$& --server 127.0.0.1:2181");
  const env = { ...process.env, PATH: `${place}:${process.env["PATH"]}`, HOME: place };
  return new Promise((resolve) => {
    const child = execFile(
      "/bin/sh",
      ["-c", `exec 2>&1; ${onOurPort(here)}`],
      { cwd: place, env, timeout: 90_000 },
      (_error, output) => resolve({ code: child.exitCode, output: withoutProgress(output) }),
    );
    child.stdin!.end();
  });
}

function finished(child: ChildProcess): Promise<Finished> {
  let output = "";
  child.stdout!.on("data", (chunk) => (output += String(chunk)));
  child.stderr!.on("data", (chunk) => (output += String(chunk)));
  return once(child, "close").then(([code]) => ({ code: code as number | null, output }));
}

/** Starts `vivarium serve` and resolves when it listens; its log says where. */
async function serve(options: readonly string[]): Promise<{ server: ChildProcess; port: number }> {
  const child = spawn(process.execPath, [BUILT_COMMAND, "serve", ...options], {
    cwd: place,
    stdio: ["ignore", "pipe", "pipe"],
  });
  let said = "";
  child.stderr.on("data", (chunk) => (said += String(chunk)));
  for await (const line of readline.createInterface({ input: child.stdout })) {
    const { msg, clientPort } = JSON.parse(line) as { readonly msg: string; readonly clientPort: number };
    if (msg === "listening") {
      child.stdout.resume();
      return { server: child, port: clientPort };
    }
  }
  throw new Error(`no server: ${said}`);
}

async function stop(child: ChildProcess): Promise<number | null> {
  const ended = once(child, "exit");
  child.kill("SIGTERM");
  const [code] = (await ended) as [number | null];
  return code;
}
