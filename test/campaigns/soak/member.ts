/** A member's process, and what the operating system says that it uses. Linux only. */
import { execFile, spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { promisify } from "node:util";
import { fourLetterWord, modeOf } from "../../../real/servers/four-letter-word.ts";
import { openFiles } from "../../support/open-files.ts";
import { COMMAND } from "../../support/project.ts";
import type { Usage } from "./levels.ts";

const RETAINED = 3;
/** With its default limits, V8 may enlarge the heap late in a run, which looks like a leak. */
const HEAP = ["--max-semi-space-size=2", "--max-old-space-size=96"];

export class Member {
  readonly port: number;
  readonly child: ChildProcess;
  log = "";
  readonly #config: string;
  readonly #files: string;

  constructor(directory: string, id: number, port: number, lines: readonly string[]) {
    this.port = port;
    this.#config = path.join(directory, "zoo.cfg");
    this.#files = path.join(directory, "version-2");
    fs.mkdirSync(directory);
    fs.writeFileSync(path.join(directory, "myid"), String(id));
    fs.writeFileSync(this.#config, [...lines, `dataDir=${directory}`, `clientPort=${port}`].join("\n"));
    this.child = spawn(process.execPath, [...HEAP, COMMAND, "serve", this.#config]);
    for (const stream of [this.child.stdout!, this.child.stderr!]) stream.on("data", (text) => (this.log += text));
  }

  async mode(): Promise<string | undefined> {
    if ((this.child.exitCode ?? this.child.signalCode) !== null)
      throw new Error(`a member has exited:\n${this.log.slice(-2000)}`);
    return modeOf(await fourLetterWord(this.port, "srvr"));
  }

  /** Returns the number of files that `vivarium data purge` has removed. */
  async purge(): Promise<number> {
    const { stdout } = await promisify(execFile)(process.execPath, [COMMAND, "data", "purge", this.#config]);
    return stdout.match(/^Removed /gm)?.length ?? 0;
  }

  /** Removes old files by their names, as a cron job does. Returns their number. */
  removeOldFiles(): number {
    const zxidOf = (name: string): number => Number.parseInt(name.split(".")[1]!, 16);
    const named = (pattern: RegExp): string[] =>
      fs
        .readdirSync(this.#files)
        .filter((name) => pattern.test(name))
        .sort((a, b) => zxidOf(a) - zxidOf(b));
    const snapshots = named(/^snapshot\.[\da-f]+$/);
    if (snapshots.length <= RETAINED) return 0;
    const logs = named(/^log\.[\da-f]+$/).filter((name) => zxidOf(name) <= zxidOf(snapshots.at(-RETAINED)!));
    const old = [...snapshots.slice(0, -RETAINED), ...logs.slice(0, -1)];
    for (const name of old) fs.rmSync(path.join(this.#files, name));
    return old.length;
  }

  usage(): Usage {
    const open = openFiles(this.child.pid!);
    const blocks = fs
      .readdirSync(this.#files)
      .map((name) => fs.statSync(path.join(this.#files, name), { throwIfNoEntry: false })?.blocks ?? 0);
    return {
      openFiles: open.length,
      removedButOpen: open.filter(({ isRemoved }) => isRemoved).length,
      diskKiB: blocks.reduce((sum, each) => sum + each / 2, 0),
      residentKiB: Number(/^VmRSS:\s+(\d+)/m.exec(fs.readFileSync(`/proc/${this.child.pid}/status`, "utf8"))![1]),
    };
  }
}
