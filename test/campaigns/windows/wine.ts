/**
 * Node for Windows under Wine, in a prefix of its own. `.ci/windows` installs both.
 *
 * The campaign works around these gaps of Wine 8:
 *
 * - Its cmd.exe cannot run the `.cmd` files that npm writes for a package's commands. Linux's npm installs the packages
 *   for Windows, and the campaign writes simpler `.cmd` files. So `npm ci` itself does not run under Wine.
 * - Its cmd.exe goes on after `&&` if a command has failed. The campaign looks for a failed build in the output.
 * - It lacks `bcryptprimitives.dll`, which esbuild and the TypeScript compiler need. The campaign builds one that
 *   forwards to `advapi32`.
 * - It has no junctions, which `npx vivarium` needs in the checkout itself. The campaign runs that command only in a
 *   project with the package.
 * - It cannot set `TCP_KEEPALIVE`, so a real `fetch` fails. The slow tests use a real `fetch` and symbolic links, so
 *   they do not run under Wine.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { homedir } from "node:os";
import path from "node:path";
import { must, run } from "../../package/checkout.ts";

const NODE = path.join(homedir(), ".cache/vivarium/node-windows");

/** Go programs such as esbuild take their randomness from this library, which Wine 8 lacks. */
const PRIMITIVES = "LIBRARY bcryptprimitives.dll\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n";

export interface Command {
  /** Both streams so far. */
  output(): string;
  readonly ended: Promise<number | null>;
}

export class Wine {
  readonly #prefix: string;
  readonly #env: NodeJS.ProcessEnv;
  #commands = 0;

  constructor(prefix: string) {
    this.#prefix = prefix;
    const { PATH, HOME, CI } = process.env;
    this.#env = {
      PATH,
      HOME,
      CI,
      LANG: "C.UTF-8",
      NO_COLOR: "1",
      npm_config_update_notifier: "false",
      WINEPREFIX: prefix,
      WINEPATH: `Z:${NODE}`,
      WINEDEBUG: "-all",
      // Wine would download Mono and Gecko, and add entries to the desktop's menu.
      WINEDLLOVERRIDES: "mscoree,mshtml,winemenubuilder.exe=",
    };
  }

  async boot(): Promise<void> {
    for (const args of [
      ["wineboot", "--init"],
      ["winecfg", "-v", "win10"],
    ]) {
      const code = await this.#spawn("wine", args, this.#prefix, "ignore");
      if (code !== 0) throw new Error(`wine ${args.join(" ")} exits with ${code}`);
    }
    const system = this.path("windows/system32");
    fs.writeFileSync(path.join(system, "primitives.def"), PRIMITIVES);
    must(run(system, "x86_64-w64-mingw32-ld", "--shared", "-e0", "-o", "bcryptprimitives.dll", "primitives.def"));
  }

  /** Where `C:\name` is on Linux. */
  path(name: string): string {
    return path.join(this.#prefix, "drive_c", name);
  }

  /**
   * Runs Linux's npm for Windows' packages, since that under Wine takes minutes. The `.cmd` files that npm would write
   * end in a jump to a missing label, after which Wine's cmd.exe runs nothing. These only start Node.
   */
  install(directory: string, ...args: readonly string[]): void {
    must(run(directory, "npm", ...args, "--os=win32", "--cpu=x64", "--ignore-scripts", "--prefer-offline"));
    const bin = path.join(directory, "node_modules/.bin");
    for (const link of fs.readdirSync(bin).map((name) => path.join(bin, name))) {
      const script = fs.readlinkSync(link).replaceAll("/", "\\");
      fs.rmSync(link);
      // npx looks for the name without an extension.
      fs.writeFileSync(link, "");
      fs.writeFileSync(`${link}.cmd`, `@node "%~dp0${script}" %*\r\n`);
    }
  }

  /** Types `lines` at the prompt of cmd.exe. Under Wine, Node's output has to be a file. */
  start(directory: string, ...lines: readonly string[]): Command {
    const file = path.join(this.#prefix, `command-${++this.#commands}`);
    fs.writeFileSync(`${file}.bat`, ["@echo off", ...lines, "exit %errorlevel%", ""].join("\r\n"));
    const output = fs.openSync(file, "a");
    const ended = this.#spawn("wine", ["cmd", "/c", `Z:${file}.bat`.replaceAll("/", "\\")], directory, output);
    fs.closeSync(output);
    return { ended, output: () => fs.readFileSync(file, "utf8").replaceAll("\r\n", "\n") };
  }

  /** Ends the processes of this prefix. */
  async stop(): Promise<void> {
    for (const flag of ["--kill", "--wait"]) await this.#spawn("wineserver", [flag], this.#prefix, "ignore");
  }

  async #spawn(program: string, args: string[], cwd: string, output: number | "ignore"): Promise<number | null> {
    const child = spawn(program, args, { cwd, env: this.#env, stdio: ["ignore", output, output] });
    return ((await once(child, "exit")) as [number | null])[0];
  }
}
