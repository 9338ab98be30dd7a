// node bench/kit/suite.mjs OTHER_CHECKOUT
// Prints the CPU time of ten test files with sessions of 30 s in one worker of vitest, in this build and in another.
import { execFile } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { builtCheckout, refuse } from "../arguments.mjs";

const ROOT = path.join(import.meta.dirname, "../..");
const PROGRAMS = ["lock", "leader", "counter", "queue", "registration"];
const GROUPS = [
  ["ann", "bob"],
  ["ann", "bob", "cy"],
];
/** What a build's manual advises, for vitest and for `simulate`. */
const SHARED_WORKER = { config: { isolate: false, setupFiles: ["vivarium/testing/register"] }, options: {} };
const UNTIL_0_11 = { config: {}, options: { sessionTimeout: 30_000, target: "apache" } };

if (process.argv.length !== 3) refuse("usage: node bench/kit/suite.mjs OTHER_CHECKOUT");
const other = path.resolve(builtCheckout(process.argv[2]));

function writeProject(project, checkout) {
  const manual = readFileSync(path.join(checkout, "docs/testing/writing-tests.md"), "utf8");
  const { config, options } = manual.includes("isolate: false") ? SHARED_WORKER : UNTIL_0_11;
  const installed = path.join(project, "node_modules/vivarium");
  mkdirSync(installed, { recursive: true });
  // vitest would compile a linked package itself.
  for (const name of ["package.json", "dist"])
    cpSync(path.join(checkout, name), path.join(installed, name), { recursive: true });
  symlinkSync(path.join(checkout, "node_modules"), path.join(installed, "node_modules"));
  symlinkSync(path.join(ROOT, "node_modules/vitest"), path.join(project, "node_modules/vitest"));
  cpSync(path.join(import.meta.dirname, "suite-programs.mjs"), path.join(project, "programs.mjs"));
  const test = { ...config, maxWorkers: 1, testTimeout: 0 };
  writeFileSync(path.join(project, "vitest.config.mjs"), `export default ${JSON.stringify({ test })};`);
  for (const program of PROGRAMS)
    for (const names of GROUPS)
      writeFileSync(
        path.join(project, `${program}-${names.length}.test.mjs`),
        `import { appendFileSync } from "node:fs";
        import { test } from "vitest";
        import { simulate } from "vivarium/testing";
        import { ${program} } from "./programs.mjs";
        test("${program}", async () => {
          const { runs } = await simulate(${JSON.stringify(options)}, (world) => ${program}(world, ${JSON.stringify(names)}));
          appendFileSync("runs.txt", runs + " ");
        });`,
      );
}

/** Rejects if a test fails. */
async function measure(checkout) {
  const project = mkdtempSync(path.join(tmpdir(), "vivarium-suite-"));
  try {
    writeProject(project, checkout);
    // The last line of `times` has the user and system time of the shell's children.
    const script = '"$0" node_modules/vitest/vitest.mjs run && times';
    const { stdout } = await promisify(execFile)("sh", ["-c", script, process.execPath], { cwd: project });
    const times = [...stdout.matchAll(/(\d+)m([\d.]+)s/g)].slice(-2);
    const seconds = times.reduce((sum, [, minutes, rest]) => sum + 60 * Number(minutes) + Number(rest), 0);
    const counts = readFileSync(path.join(project, "runs.txt"), "utf8").split(" ");
    const runs = counts.reduce((sum, count) => sum + Number(count), 0);
    console.log(`${checkout}: ${seconds.toFixed(1)} s of CPU time for ${runs} runs`);
    return seconds;
  } finally {
    rmSync(project, { recursive: true });
  }
}

// Both run at once, so that other load on the machine affects them alike.
const [ours, theirs] = await Promise.all([ROOT, other].map(measure));
console.log(`ratio: ${(ours / theirs).toFixed(2)}`);
