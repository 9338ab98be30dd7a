/** No command replaces a user's file, and each replaces its own earlier output. */
import { execFile, execFileSync } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { promisify } from "node:util";
import { beforeEach, expect, onTestFinished, test } from "vitest";
import { testWith } from "../support/features.ts";
import { directoryForFile } from "../support/file-directory.ts";
import { runVivarium } from "../support/launch.ts";
import { COMMAND, ROOT } from "../support/project.ts";
import { OUTPUTS } from "./outputs.ts";
import { fullOnly, sized } from "../support/size.ts";

const MINE = JSON.stringify({ phases: [], clients: [{ steps: [{ at: 300, op: "create", path: "/a" }] }] });
const root = directoryForFile("vivarium-outputs-");
let cwd;
const at = (name) => path.resolve(cwd, name);
const read = (name) => fs.readFileSync(at(name), "utf8");
const run = (line, options) => runVivarium(line.split(" "), { cwd, timeout: 60_000, ...options });
const refusal = (text) => ({ status: 2, stdout: "", stderr: expect.stringContaining(text) });

function write(name, text) {
  fs.mkdirSync(path.dirname(at(name)), { recursive: true });
  fs.writeFileSync(at(name), text);
}

beforeEach(() => {
  cwd = fs.mkdtempSync(path.join(root, "t"));
  write("a.json", MINE);
});

test.each(OUTPUTS)("%s: `%s` keeps %j", async (_flag, line, files, message) => {
  const server = net.createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  write("campaign/report.json", read(path.join(ROOT, "test/compat/fixtures/0.7.0/failed-campaign/report.json")));
  for (const file of files) write(file, MINE);
  const { stdout, stderr } = run(line.replace("SERVER", `127.0.0.1:${server.address().port}`));
  for (const file of files) expect(read(file)).toBe(MINE);
  expect(stdout + stderr).toMatch(message);
});

test.each(["--save s.json --history h.json --html p.html", ...fullOnly("--history h.edn"), "--junit j.xml"])(
  "replay %s replaces its earlier output",
  (flags) => {
    write("b.json", MINE.replace("/a", "/b"));
    for (const what of ["a.json", sized("b.json", "two-leaders")])
      expect(run(`replay ${what} ${flags}`).status).toBe(0);
  },
);

test("replay checks every output before it runs or writes anything", () => {
  expect(run("replay a.json --save new --html a.json")).toMatchObject(refusal("it exists and is not"));
  expect(run("replay a.json --save new --history .")).toMatchObject(refusal("it is a directory"));
  expect(run("replay a.json --save new --history ./new")).toMatchObject(refusal("--save and --history both name"));
  expect(fs.readdirSync(cwd)).toEqual(["a.json"]);
});

testWith("symbolic links")("replay follows links to an input, and to an output that does not exist yet", () => {
  fs.symlinkSync("a.json", at("input"));
  fs.symlinkSync("new", at("output"));
  expect(run("replay a.json --history input")).toMatchObject(refusal("it exists and is not"));
  expect(run("replay a.json --save new --html output")).toMatchObject(refusal("both name"));
});

test.each([
  ["b.json", `${MINE} // my comment`],
  ["b.json", MINE.replace('"at"', '"repeat":{"times":2,"every":10},"at"')],
  ["b.mjs", `export default ${MINE}`],
])("replay --save does not update %s if that loses something: %s", (name, text) => {
  write(name, text);
  expect(run(`replay ${name} --save ./${name}`)).toMatchObject(refusal("saving would lose"));
  expect(read(name)).toBe(text);
});

testWith("a POSIX shell")("replay writes to /dev/null, and appends to a log behind /dev/stdout", () => {
  write("log", "earlier\n");
  const log = fs.openSync(at("log"), "a");
  const { status } = run("replay a.json --save /dev/null --html /dev/null --history /dev/stdout", {
    stdio: ["ignore", log, "pipe"],
  });
  fs.closeSync(log);
  expect(status).toBe(0);
  expect(read("log")).toMatch(/^earlier\n\{"model":"zookeeper".*\nPassed\.\n$/s);
});

testWith("a POSIX shell").each([
  ["replay a.json --save", /^\{$/gm],
  ["replay a.json --history", /^\{"model"/gm],
  ["replay a.json --html", /^<!doctype html>$/gm],
  ["replay a.json --junit", /^<testsuites>/gm],
  ["check history.json --html", /^<!doctype html>$/gm],
])("`%s` writes one document to a named pipe", async (line, head) => {
  write("history.json", JSON.stringify([{ process: "a", called: 0, returned: 1, input: { f: "read" }, output: null }]));
  execFileSync("mkfifo", [at("pipe")]);
  const start = (program, ...args) => promisify(execFile)(program, args, { cwd, timeout: 60_000, maxBuffer: Infinity });
  const [reader] = await Promise.all([
    start("cat", "pipe"),
    start(process.execPath, COMMAND, ...line.split(" "), "pipe"),
  ]);
  expect(reader.stdout.match(head)).toHaveLength(1);
});

testWith("a POSIX shell")("replay --save writes one document, with its failure, to a redirected descriptor", () => {
  const saved = fs.openSync(at("saved"), "w");
  run("replay a.json --mutant commit-without-quorum --save /dev/fd/3", { stdio: ["ignore", "pipe", "pipe", saved] });
  fs.closeSync(saved);
  expect(JSON.parse(read("saved")).failure.violation).toMatchObject({ invariant: "Q1" });
});

const copiesOf = (line) => Array.from(run(line).stdout.matchAll(/ is kept in (\S+)/g), ([, copy]) => read(copy));

function edit(name) {
  write(name, read(name).replace("/a", "/edited"));
  return read(name);
}

test("replay --save keeps the bytes of an scenario that was edited in Latin-1", () => {
  run("replay a.json --save latin.json");
  const edited = Buffer.from(read("latin.json").replace("/a", "/café"), "latin1");
  fs.writeFileSync(at("latin.json"), edited);
  const [, copy] = / is kept in (\S+)/.exec(run("replay --save latin.json a.json").stdout);
  expect(fs.readFileSync(at(copy))).toEqual(edited);
});

test("replay --save keeps a copy of a saved scenario whose values were edited", () => {
  expect(copiesOf("replay a.json --save mine.json")).toEqual([]);
  const edited = edit("mine.json");
  expect(copiesOf("replay --save mine.json a.json")).toEqual([edited]);
});

test("replay --save keeps a copy of a failure's record, unless it writes the same again", () => {
  const what = sized("a.json", "two-leaders");
  const failing = `replay ${what} -m commit-without-quorum --save f.json`;
  expect([copiesOf(failing), copiesOf(failing)]).toEqual([[], []]);
  const failure = read("f.json");
  expect(run(`replay ${what} --real --transcript --save f.json`).status).toBe(2);
  expect(copiesOf(`replay ${what} --save f.json`)).toEqual([failure]);
});

test("shrink keeps a copy of its earlier test whose values were edited", () => {
  write("a.json", MINE.replace('"create"', '"exists","expect":"OK"'));
  const line = "shrink a.json --seconds 1 -o out";
  expect(copiesOf(line)).toEqual([]);
  const edited = edit("out/unexpected-result-unnamed.test.ts");
  expect(copiesOf(line)).toContain(edited);
});

test("ensemble refuses another number of voters after a server has moved its members into a dynamic file", () => {
  const members = [1, 2, 3].map((id) => `server.${id}=127.0.0.1:288${id}:388${id}:participant\n`);
  write("d/server-1/zoo.cfg.bak", members.join(""));
  write("d/server-1/zoo.cfg", "# Written by `vivarium ensemble`\ndynamicConfigFile=/moved/zoo.cfg.dynamic.100000000\n");
  expect(run("ensemble -p 0 -d d -n 1")).toMatchObject(refusal("holds an ensemble of 3"));
});
