/**
 * Runs `npm test` and the manual's first pages with Node for Windows under Wine, in directories with a space. That shows
 * Node's code for Windows, its paths and cmd.exe's quoting. It does not show NTFS, or Windows' own sockets and console.
 */
import fs from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { copyOfRepository, must, ROOT, run } from "../../package/checkout.ts";
import { type Campaign, onlyOption } from "../runner.ts";
import { Project } from "./manual.ts";
import { Wine } from "./wine.ts";

const MANUAL = ["servers", "replay", "explore", "failingTest", "tutorial", "service"] as const;

async function npmTest(wine: Wine): Promise<void> {
  const checkout = wine.path("My Projects/vivarium");
  fs.renameSync(copyOfRepository(), checkout);
  wine.install(checkout, "ci");
  const command = wine.start(checkout, "npm test");
  const code = await command.ended;
  const output = command.output();
  // Wine's cmd.exe goes on after `&&` whatever has failed, so the exit code alone would not show a failed build.
  if (code !== 0 || /^npm error|error TS\d|^Node\.js v/m.test(output) || !/Tests +\d+ passed/.test(output))
    throw new Error(output.replace(/^ *✓.*\n/gm, ""));
  console.log(output.slice(output.lastIndexOf(" Test Files")));
  // In the package's own directory npx needs a junction, which Wine lacks.
  await new Project(wine, checkout).servers("npm start --", "node dist/cli/main.js");
}

function installPackage(wine: Wine): Project {
  const directory = wine.path("My Projects/my app");
  fs.mkdirSync(directory);
  fs.writeFileSync(path.join(directory, "package.json"), JSON.stringify({ private: true, type: "module" }));
  must(run(ROOT, "npm", "pack", "--ignore-scripts", "--pack-destination", directory));
  const tarball = fs.readdirSync(directory).find((name) => name.endsWith(".tgz"))!;
  const tools = ["vitest", "jest", "fast-check"].map((name) => {
    const { version } = JSON.parse(fs.readFileSync(path.join(ROOT, "node_modules", name, "package.json"), "utf8"));
    return `${name}@${version}`;
  });
  wine.install(directory, "install", `./${tarball}`, ...tools);
  return new Project(wine, directory);
}

export const campaign: Campaign<{ only: string[] }> = {
  about: "runs npm test, the README's examples and the tutorial with Node for Windows under Wine",
  options: (command) => command.addOption(onlyOption([...MANUAL, "test"])),
  async run({ only }, runner) {
    const prefix = fs.mkdtempSync(path.join(tmpdir(), "vivarium-wine-"));
    const wine = new Wine(prefix);
    try {
      await wine.boot();
      fs.mkdirSync(wine.path("My Projects"));
      let project: Project | undefined;
      for (const name of only) {
        const step = MANUAL.find((one) => one === name);
        await (step === undefined ? npmTest(wine) : (project ??= installPackage(wine))[step]()).then(
          () => console.log(`${Math.round(runner.seconds)} s: ${name} passes`),
          (error: Error) => runner.fail(`${name}: ${error.message}`),
        );
      }
    } finally {
      await wine.stop();
      fs.rmSync(prefix, { recursive: true, force: true });
    }
    return { steps: only.length };
  },
};
