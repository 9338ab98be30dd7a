/**
 * A new user's first steps, and the package as it is installed: from a fresh copy of the repository to a server with a
 * shell, and on to a project that installs the packed tarball.
 */
import { existsSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import path from "node:path";
import { gzipSync } from "node:zlib";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import {
  copyOfRepository,
  must,
  npmStart,
  projectWith,
  reachable,
  reuseBuild,
  reuseFingerprint,
  ROOT,
  run,
} from "./checkout.ts";
import type { Done } from "./checkout.ts";
import { fullOnly, fullTest, sized } from "../support/size.ts";
import { JEST_RUN, PAGE, printedFile, TYPED_TEST } from "../docs/jest-example.ts";

interface Packed {
  readonly filename: string;
  readonly size: number;
  readonly files: readonly { readonly path: string }[];
}

let checkout = "";
let project = "";
let installed: Done;
let packed: Packed;
let recordedByInstall: string | undefined;

function recordedIn(root: string): string | undefined {
  return /"(\w+)"/.exec(readFileSync(path.join(root, "dist/cli/options/recorded-fingerprint.js"), "utf8"))?.[1];
}

beforeAll(() => {
  checkout = copyOfRepository();
  const reusesBuild = Boolean(process.env["CI_STAGE"]) && sized(true, false);
  if (reusesBuild) reuseBuild(checkout);
  installed = must(run(checkout, "env", "NODE_ENV=production", "npm", "ci", "--prefer-offline"));
  recordedByInstall = recordedIn(checkout);
  if (reusesBuild) reuseFingerprint(checkout);
  const listing = must(run(checkout, "npm", "pack", "--json", "--foreground-scripts=false")).stdout;
  const answer = JSON.parse(listing) as readonly Packed[] | Readonly<Record<string, Packed>>;
  // npm 12 names the packages.
  packed = Object.values(answer)[0] as Packed;
  project = projectWith(path.join(checkout, packed.filename));
  // The packages that a vitest project already has.
  for (const name of ["vitest", "fast-check"]) {
    symlinkSync(path.join(ROOT, "node_modules", name), path.join(project, "node_modules", name));
  }
});

afterAll(() => {
  for (const place of [checkout, project]) if (place !== "") rmSync(place, { recursive: true, force: true });
});

test("npm ci builds, also with NODE_ENV=production, with no warning that the package causes", () => {
  const warnings = `${installed.stdout}\n${installed.stderr}`
    .split("\n")
    .filter((line) => /warn|deprecated|vulnerab/i.test(line))
    // A user's own npm settings are not ours.
    .filter((line) => !/Unknown (user|env|project|cli) config/.test(line));
  expect(warnings).toEqual([]);
});

test("npm start runs an ensemble with its data in the printed directory, and npx vivarium shell connects to it", async () => {
  const server = await npmStart(checkout, "--base-port", "0");
  try {
    const shell = (...words: readonly string[]): Done =>
      run(checkout, "npx", "vivarium", "shell", "--server", server.address, ...words);
    must(shell("create", "/hello", "world"));
    expect(must(shell("get", "/hello")).stdout).toBe("world\n");
    expect(shell("get", "/nothing").code).toBe(1);
    expect(statSync(path.join(checkout, "data/ensemble/server-3/data/version-2")).isDirectory()).toBe(true);
  } finally {
    await server.stop();
  }
});

test("npm start builds a missing command, and npx vivarium then works", { timeout: 400_000 }, () => {
  rmSync(path.join(checkout, sized("dist/cli", "dist")), { recursive: true });
  expect(must(run(checkout, "npm", "start", "--ignore-scripts", "--", "--help")).stdout).toContain("vivarium ensemble");
  // The code may have changed since `npm pack` recorded its fingerprint.
  expect(recordedIn(checkout)).toBeUndefined();
  expect(must(run(checkout, "npx", "vivarium", "--version")).stdout).toMatch(/^\d+\.\d+\.\d+\n$/);
});

test("a mistake in a first command gives a one-line error", () => {
  const vivarium = (...words: readonly string[]): Done => run(checkout, "node", "dist/cli/main.js", ...words);
  const lines = (done: Done): string[] => done.stderr.trimEnd().split("\n");

  const file = vivarium("serve", "--port", "0", "--data", "package.json");
  expect([file.code, lines(file).length]).toEqual([3, 1]);
  expect(file.stderr).toMatch(/^vivarium: --data: .*part of the path is a file/);

  const port = vivarium("serve", "--port", "70000");
  expect([port.code, port.stderr]).toEqual([2, 'vivarium: --port: "70000" is not a port; write e.g. --port 2181\n']);

  const both = vivarium("serve", "zoo.cfg", "--port", "1");
  expect([both.code, lines(both)[0]]).toEqual([
    2,
    "error: --port is for a server without a zoo.cfg; write it into zoo.cfg instead",
  ]);
  expect(vivarium("srve").code).toBe(2);
});

test("the npm package contains the built code, the docs and the sources that the README links, and no other test", () => {
  const linked = ["core/actor.ts", "test/properties/linearizable-operations.ts", "test/properties/watches.ts"];
  const all = packed.files.map((file) => file.path);
  expect(all).toEqual(expect.arrayContaining(linked));
  const isBundled = (file) => /^node_modules\/(encoding-sniffer|@exodus\/bytes)\//.test(file);
  const paths = all.filter((file) => !linked.includes(file) && !isBundled(file));
  const expected =
    /^(dist\/(?!test\/|api\/).*(\.[cm]?js|\.d\.[cm]?ts)|(dist\/viewer\/assets|docs|deploy|examples)\/.*|(README|CHANGELOG|SECURITY)\.md|LICENSE|package\.json)$/;
  expect(paths.filter((file) => !expected.test(file))).toEqual(["dist/scenario.schema.json", "packaging/start.mjs"]);
  expect(paths.filter((file) => /(^|\/)tests?\/|\.test\./i.test(file) && !file.startsWith("examples/"))).toEqual([]);
  // Each comes from a source that exists.
  const sourceOf = (file: string): string => file.replace(/^dist\//, "").replace(/(?:\.d)?\.c?[jt]s$/, "");
  expect(
    paths.filter(
      (file) =>
        /^dist\/(?!viewer\/assets|bundle\/|scenario\.schema)/.test(file) &&
        ![".ts", ".cts"].some((ending) => existsSync(path.join(checkout, sourceOf(file) + ending))),
    ),
  ).toEqual([]);
  expect(packed.size).toBeLessThan(4_000_000);
});

test("the vivarium command runs from the installed package", () => {
  expect(must(run(project, "npx", "vivarium", "--version")).stdout).toMatch(/^\d+\.\d+\.\d+\n$/);
  expect(must(run(project, "npx", "vivarium", "--help")).stdout).toContain("serve");
});

test("the installed command writes a run's HTML page, with the simulator embedded", () => {
  must(run(project, "npx", "vivarium", "replay", "two-leaders", "--html", "run.html"));
  const page = readFileSync(path.join(project, "run.html"), "utf8");
  for (const part of ["leader, epoch 2", "Compress time", "ZOOKEEPER-4643"]) expect(page).toContain(part);
});

test("npm ci records no fingerprint, and the package has the clone's in its command and its page", () => {
  expect(recordedByInstall).toBeUndefined();
  const replay = "replay two-leaders --mutant commit-without-quorum --save failure.json".split(" ");
  run(checkout, "node", "dist/cli/main.js", ...replay);
  const [, fingerprint] = JSON.parse(readFileSync(path.join(checkout, "failure.json"), "utf8")).failure.build.split(
    "+",
  );
  const installation = path.join(project, "node_modules/vivarium");
  expect(recordedIn(installation)).toBe(fingerprint);
  expect(readFileSync(path.join(installation, "dist/viewer/assets/worker.js"), "utf8")).toContain(`"${fingerprint}"`);
});

test("every entry point loads and has exports", () => {
  const script = `
    const { exports } = JSON.parse(fs.readFileSync("node_modules/vivarium/package.json", "utf8"));
    const entries = Object.keys(exports).filter((name) => !name.endsWith(".json"));
    for (const name of entries.map((entry) => "vivarium" + entry.slice(1))) {
      const exports = Object.keys(await import(name)).length;
      // Loading it is its only function.
      if (exports === 0 && !name.endsWith("/register")) throw new Error(name + " exports nothing");
    }
    console.log("all there");`;
  expect(must(run(project, "node", "--input-type=module", "-e", script)).stdout).toBe("all there\n");
});

const NAIVE = `
import { test } from "vitest";
import { exclusive, simulate } from "vivarium/testing";

test("one at a time", () =>
  simulate({ runs: 1000 }, (world) => {
    const lock = exclusive(world, "the lock");
    for (const name of ["ann", "bob"]) {
      world.process(name, async ({ connect, sleep }) => {
        const zk = await connect();
        while (!(await zk.create("/lock", null, { mode: "ephemeral" }).catch(() => false))) await sleep(50);
        await lock.run(() => sleep(200));
        await zk.close();
      });
    }
  }), 180_000);
`;

test("a naive lock fails with a timeline, and Vivarium's mutex passes", { timeout: 180_000 }, () => {
  writeFileSync(path.join(project, "lock.test.js"), NAIVE);
  const naive = run(project, "npx", "vitest", "run", "lock.test.js");
  expect(naive.code).toBe(1);
  expect(naive.stdout + naive.stderr).toContain("To replay");
  const ours = NAIVE.replace("import {", 'import { Mutex } from "vivarium/recipes";\nimport {')
    .replace("runs: 1000", `runs: ${sized(20, 200)}`)
    .replace(/^.*while.*\n/m, "")
    .replace("lock.run(() => sleep(200))", 'new Mutex(zk, "/lock").run(() => lock.run(() => sleep(200)))')
    .replace("zk.close();\n      }", "zk.close();\n      }, { restartAfter: 100 }");
  writeFileSync(path.join(project, "lock.test.js"), ours);
  must(run(project, "npx", "vitest", "run", "lock.test.js"));
});

test("the client, the core and the simulator import no Node module, directly or through a package", () => {
  for (const entry of [
    "core/client/index.js",
    "core/index.js",
    "check/index.js",
    "sim/index.js",
    "scenarios/catalogue.js",
  ]) {
    const { files, outside } = reachable(path.join(project, "node_modules/vivarium/dist", entry));
    expect(files.length).toBeGreaterThan(5);
    expect(outside.filter((name) => !/^@noble\/hashes\/|^fflate$|^valibot$|^jsonc-parser$/.test(name))).toEqual([]);
    expect(files.filter((file) => !/\/dist\/(core|sim|check|scenarios)\//.test(file))).toEqual([]);
  }
  // The client does not need snapshot compression.
  expect(reachable(path.join(project, "node_modules/vivarium/dist/core/client/index.js")).outside).toEqual([]);
});

test("the client's entry point loads no server code, and is small", () => {
  const entry = path.join(project, "node_modules/vivarium/dist/net/connect.js");
  const { files, outside } = reachable(entry);
  const server =
    /\/core\/(server|pipeline|tree|zab|storage|election|session|quorum|watch|auth)\/|\/sim\/|\/net\/(server|host\/disk)/;
  expect(files.filter((file) => server.test(file))).toEqual([]);
  expect(outside.filter((name) => !name.startsWith("node:"))).toEqual([]);
  const bundle = path.join(checkout, "client.mjs");
  must(run(checkout, "npx", "rolldown", entry, "--format", "esm", "--platform", "node", "--minify", "--file", bundle));
  expect(gzipSync(readFileSync(bundle)).length).toBeLessThan(42_500);
});

test("publint reports no problem", () => {
  expect(must(run(checkout, "npx", "publint", "--strict", packed.filename)).stdout).toContain("All good!");
});

fullTest("attw finds the types of every entry point, in every mode of resolution", () => {
  expect(must(run(checkout, "npx", "--no", "attw", packed.filename)).stdout).toContain("No problems found");
});

const PORTABLE = `
import { Code, OPEN_ACL_UNSAFE, isZooKeeperError, ZooKeeper } from "vivarium/client";
import type { AbortSignalLike, Acl, ClientOptions, NodeData, Stat, WatchEvent, ZooKeeperError } from "vivarium/client";
import { DEFAULT_SERVER_CONFIG, NO_FACTS, Outbox, StandaloneServer } from "vivarium/core";
import type { Actor, Context, Facts, ServerConfig } from "vivarium/core";

export * as check from "vivarium/check";
export * as client from "vivarium/client";
export * as core from "vivarium/core";

const config: ServerConfig = { ...DEFAULT_SERVER_CONFIG, tickTime: 100 };
export const boot = (seed: number): Actor => new StandaloneServer(config, seed);
export const acl: readonly Acl[] = OPEN_ACL_UNSAFE;
export const options: ClientOptions = { sessionTimeout: 1000 };
export async function version(zk: ZooKeeper): Promise<number> {
  const { stat }: NodeData = await zk.getData("/", { watch: (event: WatchEvent) => void event.zxid });
  return (stat satisfies Stat).version;
}
export async function last(zk: ZooKeeper, signal: AbortSignalLike): Promise<string[]> {
  let names: string[] = [];
  for await (const state of zk.watchChildren("/", { signal })) names = state?.children ?? names;
  return names;
}
export const missing = (error: unknown): error is ZooKeeperError => isZooKeeperError(error, "NONODE");
export const facts: Facts = NO_FACTS;
export const used = [Code, Outbox, (cx: Context): number => cx.now];
// @ts-expect-error There is no such mode.
export const wrong = (zk: ZooKeeper): Promise<string> => zk.create("/", null, { mode: "sometimes" });
`;

/** The types of valibot, which reads scenario files, name a browser's File and Blob. */
const GLASS = `
import { DEFAULT_SERVER_CONFIG, StandaloneServer } from "vivarium/core";
import { Mutex } from "vivarium/recipes";
import type { Lock, NodeOptions } from "vivarium/recipes";
import { findScenario, runNamedScenario } from "vivarium/scenarios";
import type { NamedScenario } from "vivarium/scenarios";
import { address, Simulator } from "vivarium/sim";
import type { Fault, Report, ScheduledFault } from "vivarium/sim";

export * as recipes from "vivarium/recipes";
export * as scenarios from "vivarium/scenarios";
export * as sim from "vivarium/sim";

const faults: ScheduledFault[] = [{ when: { at: 5 }, fault: { kind: "stop", host: "server" } satisfies Fault }];
const world = new Simulator({ seed: 1, faults });
const boot = (seed: number): StandaloneServer => new StandaloneServer(DEFAULT_SERVER_CONFIG, seed);
world.addHost({ name: "server", listens: [{ address: address("server:1"), port: "client" }], boot }).start();
const named: NamedScenario | undefined = findScenario("two-leaders");
const options: NodeOptions = { data: "me" };
export const lock = (...[zk, path]: ConstructorParameters<typeof Mutex>): Promise<Lock> =>
  new Mutex(zk, path, options).acquire({ signal: AbortSignal.timeout(1000) });
export const report: Report | undefined = named && runNamedScenario(named);
`;

const ON_NODE = `
import { connect, startServer, StartError } from "vivarium";
import type { ConnectOptions, RunningServer, Settings, ZooKeeper } from "vivarium";

import { open as openClient } from "vivarium/connect";
import { LeaderLatch, Sessions } from "vivarium/recipes";

export * as all from "vivarium";
export * as server from "vivarium/server";

const settings: Settings = { clientPort: 0, dataDir: "data" };
export const options: ConnectOptions = { readOnly: true };
export const start = (): Promise<RunningServer> => startServer(settings);
export const open = (): Promise<ZooKeeper> => connect("localhost:2181", options);
export const secure = (): ZooKeeper => openClient("[::1]:2281", { tls: { rejectUnauthorized: true }, retry: true });
export async function lead(): Promise<number> {
  await using sessions = new Sessions((carried) => connect("localhost:2181", carried));
  await using latch = new LeaderLatch(sessions, "/leader");
  return (await latch.elected()).token;
}
export async function use(): Promise<void> {
  await using zk = await connect("localhost:2181");
  await zk.sync("/", { signal: AbortSignal.timeout(1000) });
}
export const code = (error: unknown): number => (error instanceof StartError ? error.exitCode : 0);
`;

test.each(["nodenext", ...fullOnly("bundler")])(
  "the types compile in a strict project with %s resolution",
  (resolution) => {
    writeFileSync(path.join(project, "portable.ts"), PORTABLE);
    writeFileSync(path.join(project, "glass.ts"), GLASS);
    writeFileSync(path.join(project, "node.ts"), ON_NODE);
    const strict = ["--strict", "--exactOptionalPropertyTypes", "--target", "es2023", "--noEmit"];
    const modules =
      resolution === "nodenext" ? ["--module", "nodenext"] : ["--module", "esnext", "--moduleResolution", "bundler"];
    const tsc = (...rest: readonly string[]): Done =>
      run(
        project,
        "node",
        path.join(ROOT, "node_modules/typescript/bin/tsc"),
        ...strict,
        ...modules,
        "--skipLibCheck",
        "false",
        ...rest,
      );
    must(tsc("--lib", "es2023", "--types", "", "portable.ts"));
    must(tsc("--lib", "es2023,dom", "--types", "", "glass.ts"));
    must(tsc("--lib", "es2023", "--typeRoots", path.join(ROOT, "node_modules/@types"), "--types", "node", "node.ts"));
  },
);

fullTest("the manual's Jest test works in a new project, also as TypeScript", { timeout: 400_000 }, () => {
  const place = projectWith(path.join(checkout, packed.filename));
  onTestFinished(() => rmSync(place, { recursive: true }));
  const write = (name: string, text: string): void => writeFileSync(path.join(place, name), text);
  const jest = (command: string): Done => run(place, "sh", "-c", `${command} --cacheDirectory cache --no-watchman`);
  must(run(place, "npm", "pkg", "delete", "type"));
  const packages = [...PAGE.matchAll(/`npm install -D (.+?)`/g)].flatMap(([, names]) => names!.split(" "));
  must(run(place, "npm", "install", "-D", "--prefer-offline", "--no-audit", "--ignore-scripts", ...packages));

  const source = printedFile("lock.test.js");
  write("lock.test.js", source);
  expect(must(jest(JEST_RUN.command)).stderr).toContain(JEST_RUN.output);
  write("lock.test.js", source.replace(" && lock.held", ""));
  const [replay] = /VIVARIUM_REPLAY=.*/.exec(jest(JEST_RUN.command).stderr)!;
  expect(jest(replay).stderr).toContain("mutual exclusion is violated");

  rmSync(path.join(place, "lock.test.js"));
  write("lock.test.ts", TYPED_TEST);
  write("jest.config.json", printedFile("jest.config.json"));
  expect(must(jest("npx jest")).stderr).toContain(JEST_RUN.output);
});
