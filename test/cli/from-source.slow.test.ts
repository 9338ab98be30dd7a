/** A clone that is installed, but not built. The tests share it, and only add files to it. */
import fs from "node:fs";
import path from "node:path";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { Process } from "../interop/support/processes.ts";
import { directoryForFile } from "../support/file-directory.ts";
import { runNode } from "../support/launch.ts";
import { BUILT_COMMAND, projectFiles, ROOT } from "../support/project.ts";
import { fullTest } from "../support/size.ts";
import { until } from "../support/until.ts";

const clone = directoryForFile("vivarium-clone-");
const at = (name) => path.join(clone, name);
const node = (line, env) => runNode(line.split(" "), { cwd: clone, env, timeout: 110_000 });
const NEEDS_BUILD = 'needs the build; run "npm run build"';
const FAILING = "explore --mutant commit-without-quorum --seeds 1 --workers 1 --shrink-seconds 1 --no-timeline";
const FINGERPRINT = "sim/explore/fingerprint.ts";

beforeAll(() => {
  for (const file of projectFiles().filter((each) => !/^(docs|bench|test\/compat)\//.test(each)))
    fs.cpSync(path.join(ROOT, file), at(file));
  fs.mkdirSync(at("node_modules"));
  for (const name of fs.readdirSync(path.join(ROOT, "node_modules")).filter((each) => !each.startsWith(".")))
    fs.symlinkSync(path.join(ROOT, "node_modules", name), at(`node_modules/${name}`), "junction");
});

/** Edits the clone, so that its fingerprint is `value` and takes no time. Returns how often it has been computed. */
function setFingerprint(value) {
  const source = fs.readFileSync(path.join(ROOT, FINGERPRINT), "utf8");
  const record = `process.getBuiltinModule("fs").appendFileSync("computed-${value}", ".")`;
  fs.writeFileSync(at(FINGERPRINT), source.replace("return fingerprintRuns()", `${record};\nreturn "${value}";\n$&`));
  onTestFinished(() => fs.writeFileSync(at(FINGERPRINT), source));
  return () => fs.statSync(at(`computed-${value}`), { throwIfNoEntry: false })?.size ?? 0;
}

const buildIn = (file) => JSON.parse(fs.readFileSync(at(file), "utf8")).failure.build;

test("ensemble serves the shell that it names, and its status page says that it needs the build", async () => {
  const ensemble = new Process(process.execPath, ["cli/main.ts", "ensemble", "--base-port", "0"], { cwd: clone });
  onTestFinished(() => ensemble.stop());
  const banner = /In another terminal: +node (.*)\n +Status page: +(\S+)/;
  const [, shell, page] = await until("the ensemble serves", () => banner.exec(ensemble.out) ?? false);
  expect(node(`${shell} create /a written`).status).toBe(0);
  expect(node(`${shell} get /a`).stdout).toBe("written\n");
  expect(await (await fetch(page)).text()).toContain(`The status page ${NEEDS_BUILD}`);
  expect(await ensemble.stop()).toBe(0);
});

test("explore saves and shrinks a failure, which its printed command replays, with one fingerprint for each edit", () => {
  const computed = setFingerprint("a1");
  const { status, stdout } = node(`cli/main.ts ${FAILING}`);
  expect([status, stdout]).toEqual([1, expect.stringContaining(`A run page ${NEEDS_BUILD}`)]);
  const [, replay, file] = /^ {2}node (\S+ replay (\S+\.shrunk\.json))$/m.exec(stdout);
  expect(buildIn(file)).toMatch(/\+a1$/);
  expect(node(`${replay} --save again.json`).stdout).toContain("The run is identical to the recorded one");
  expect([buildIn("again.json"), computed()]).toEqual([buildIn(file), 1]);

  const computedAfterEdit = setFingerprint("b2");
  expect(node(`${replay} --no-mutant`).stdout).toMatch(/this is build \S+\+b2, recorded with \S+\+a1/);
  expect(computedAfterEdit()).toBe(1);
});

test("a run that saves no failure computes no fingerprint, and is the same run as the build's", () => {
  const computed = setFingerprint("c3");
  const line = "replay two-leaders --save passed.json";
  const fromSource = node(`cli/main.ts ${line}`);
  expect([fromSource.status, computed()]).toEqual([0, 0]);
  expect(fromSource.stdout).toBe(runNode([BUILT_COMMAND, ...line.split(" ")], { cwd: clone }).stdout);
});

fullTest("the sources have the fingerprint of their build", () => {
  const line = "replay two-leaders --mutant commit-without-quorum --save";
  node(`cli/main.ts ${line} source.json`);
  runNode([BUILT_COMMAND, ...line.split(" "), "built.json"], { cwd: clone });
  expect(buildIn("source.json")).toBe(buildIn("built.json"));
});

test.each(["replay two-leaders --html run.html", "check history.json --open", "chaos -- true", "replay imports.mjs"])(
  "`%s` says that it needs the build, before it runs anything",
  (line) => {
    fs.writeFileSync(at("imports.mjs"), 'import { scenario } from "vivarium/sim";\nexport default scenario({});');
    const stderr = expect.stringContaining(NEEDS_BUILD);
    expect(node(`cli/main.ts ${line}`)).toMatchObject({ status: 2, stdout: "", stderr });
  },
);

test("a wrong import is reported with its importer, and is not blamed on the build", () => {
  fs.writeFileSync(at("sim/wrong.mjs"), 'import "./missing.ts";');
  const { stderr } = node("--import ./cli/own-imports.ts sim/wrong.mjs");
  expect(stderr).toMatch(/Cannot find module .*missing\.ts.* imported from .*wrong\.mjs/);
  fs.writeFileSync(at("typo.mjs"), 'import "no-such-package";');
  const replayed = node("cli/main.ts replay typo.mjs");
  expect(replayed.stderr).toContain("no-such-package");
  expect(replayed.stderr).not.toContain(NEEDS_BUILD);
});

test("tests of the sources pass, also those that start a process", () => {
  const files = "test/core/zab/committed-log.test.ts test/net/system/memory.test.ts";
  const { status, stdout, stderr } = node(`node_modules/vitest/vitest.mjs run ${files}`, { NO_COLOR: "1" });
  expect([status, stdout], stderr).toEqual([0, expect.stringContaining("Test Files  2 passed")]);
  expect(fs.existsSync(at("dist"))).toBe(false);
});
