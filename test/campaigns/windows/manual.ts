/** Follows the README and the tutorial in cmd.exe, in a project that has installed the packed package. */
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { type Block, blocksOf, exchangesOf, writeFileOf } from "../../docs/blocks.ts";
import { ROOT } from "../../package/checkout.ts";
import { until } from "../../support/until.ts";
import { RUNNERS, SERVICE } from "./service.ts";
import type { Command, Wine } from "./wine.ts";

const TIMEOUT = 120_000;
const blocksIn = (page: string): Block[] => blocksOf(fs.readFileSync(path.join(ROOT, page), "utf8"));

/** The manual shows Linux's paths, and its one replay command. */
function normal(text: string, varies: RegExp | undefined): string {
  const plain = text.replace(/(?<=\nTo replay)[^]*/, "").replaceAll(".vivarium\\", ".vivarium/");
  return (varies === undefined ? plain : plain.replace(varies, "…")).trim();
}

export class Project {
  readonly #wine: Wine;
  readonly #directory: string;

  constructor(wine: Wine, directory: string) {
    this.#wine = wine;
    this.#directory = directory;
  }

  async #run(...lines: readonly string[]): Promise<{ code: number | null; output: string }> {
    const command = this.#wine.start(this.#directory, ...lines);
    const code = await command.ended;
    // Wine's cmd.exe echoes the comment that begins npx.cmd.
    return { code, output: command.output().replace(/^\n?.*>:: Created by npm.*\n/gm, "") };
  }

  async #expect(line: string, expected: string, varies?: RegExp, only = /^/): Promise<string> {
    const { output } = await this.#run(line);
    const shown = output.split("\n").filter((one) => only.test(one));
    assert.equal(normal(shown.join("\n"), varies), normal(expected, varies), `${line}\n${output}`);
    return output;
  }

  /** The README's ensemble, shell and client, and then the command that the ensemble prints for a fail-over. */
  async servers(start = "npx vivarium ensemble", vivarium = "npx vivarium"): Promise<void> {
    const ensemble = this.#wine.start(this.#directory, `${start} --base-port 0`);
    const [, hosts, kill] = await printed(ensemble, /listening on (\S+)[^]*fail-over: +(.*)/);
    const blocks = blocksIn("README.md");
    const shell = blocks.find(({ text }) => text.startsWith("$ npx vivarium shell"))!;
    const exchanges = exchangesOf(shell.text.replaceAll("npx vivarium shell", `${vivarium} shell -server "${hosts}"`));
    for (const { command, output } of exchanges) await this.#expect(command, output);
    const at = blocks.findIndex(({ text }) => text.includes("import { connect }"));
    writeFileOf(
      { ...blocks[at]!, file: "client.mjs", text: blocks[at]!.text.replace("127.0.0.1:2181", hosts!) },
      this.#directory,
    );
    await this.#expect("node client.mjs", blocks[at + 1]!.text);

    assert.equal((await this.#run(kill!)).code, 0, kill);
    await printed(ensemble, /leads, epoch 2/);
    await this.#expect(exchanges.at(-1)!.command, exchanges.at(-1)!.output);
    await this.#expect(`${vivarium} shell -server "${hosts}" create /after`, "Created /after");
    await this.#wine.stop();
  }

  /** cmd.exe has no grep. */
  async replay(): Promise<void> {
    const block = blocksIn("README.md").find(({ text }) => text.startsWith("$ npx vivarium replay"))!;
    const [{ command, output }] = exchangesOf(block.text) as [{ command: string; output: string }];
    const [, replay, pattern] = /^(.*) \| grep -E "(.*)"$/.exec(command)!;
    await this.#expect(replay!, output, undefined, new RegExp(pattern!));
  }

  /** `explore` prints a command for the failure that it saves, here in a directory with a space. */
  async explore(): Promise<void> {
    const { output } = await this.#run('npx vivarium explore --mutant commit-without-quorum --out "my failures"');
    const line = [...output.matchAll(/npx vivarium replay .*/g)].at(-1)?.[0];
    assert.ok(line !== undefined, output);
    assert.match((await this.#run(line)).output, /is violated/);
  }

  /** The README's failing test, in a file whose name needs quotes, and the replay command that it prints. */
  async failingTest(): Promise<void> {
    const blocks = blocksIn("README.md");
    const at = blocks.findIndex(({ text }) => text.includes('from "vitest"'));
    const { text, varies } = blocks[at + 1]!;
    writeFileOf({ ...blocks[at]!, file: "my lock.test.js" }, this.#directory);
    const { code, output } = await this.#run("npx vitest run lock.test.js");
    assert.ok(code === 1 && normal(output, varies).includes(normal(text, varies)), output);
    await this.#replayAsPrinted(output);
  }

  async #replayAsPrinted(report: string): Promise<void> {
    const line = /In cmd\.exe:\n +(.*)/.exec(report)?.[1];
    assert.ok(line !== undefined, report);
    // In a batch file, only `call` returns from another one, such as npx.cmd. The prompt needs none.
    const { output } = await this.#run(line.replace(" && npx ", " && call npx "), "echo left: [%VIVARIUM_REPLAY%]");
    assert.match(output, /(is violated|fails)[^]*-replay\.html[^]*left: \[\]/, `${line}\n${output}`);
  }

  async tutorial(): Promise<void> {
    for (const block of blocksIn("docs/start/tutorial.md")) {
      if (block.file !== undefined) writeFileOf(block, this.#directory);
      if (block.language !== "console") continue;
      for (const { command, output } of exchangesOf(block.text)) {
        if (command.startsWith("mkdir regressions")) this.#copySavedRun();
        else {
          const report = await this.#expect(command, output, block.varies);
          if (output.includes("To replay")) await this.#replayAsPrinted(report);
        }
      }
    }
  }

  /** A service that is started from a module, under each test runner. Its last test fails, for the replay command. */
  async service(): Promise<void> {
    for (const [file, text] of Object.entries(SERVICE)) fs.writeFileSync(path.join(this.#directory, file), text);
    for (const line of RUNNERS) {
      const { output } = await this.#run(line);
      assert.match(output, /Tests:? +1 failed(,| \|) 1 passed/, output);
      await this.#replayAsPrinted(output);
    }
  }

  /** The tutorial has a command for macOS and Linux only. */
  #copySavedRun(): void {
    const saved = path.join(this.#directory, ".vivarium");
    const name = fs.readdirSync(saved).find((one) => /^my-lock-.*\.json$/.test(one))!;
    fs.cpSync(path.join(saved, name), path.join(this.#directory, "regressions/two-holders.json"));
  }
}

async function printed(command: Command, pattern: RegExp): Promise<RegExpExecArray> {
  await until(`${pattern} is printed`, () => pattern.test(command.output()), TIMEOUT).catch(() => {
    throw new Error(`${pattern} is not printed in:\n${command.output()}`);
  });
  return pattern.exec(command.output())!;
}
