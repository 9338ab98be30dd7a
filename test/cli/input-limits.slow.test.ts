/** No input makes V8 abort the process. The heap is small, so that the inputs can be. */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, expect, test } from "vitest";
import { COMMAND, moduleUrl } from "../support/project.ts";

const place = fs.mkdtempSync(path.join(tmpdir(), "vivarium-limits-"));
afterAll(() => fs.rmSync(place, { recursive: true }));

const MIB = 2 ** 20;
const times = (length, make) => Array.from({ length }, (_, i) => make(i));
const specifierOf = (module) => JSON.stringify(moduleUrl(module));

function node(args, input = "") {
  const { status, stdout, stderr } = spawnSync(process.execPath, ["--max-old-space-size=48", ...args], {
    cwd: place,
    input,
    encoding: "utf8",
  });
  return [status, stdout + stderr];
}
const script = (text, input) => node(["--input-type=module", "-e", text], input);

function vivarium(files, ...args) {
  for (const [name, content] of Object.entries(files)) fs.writeFileSync(path.join(place, name), content);
  return node([COMMAND, ...args]);
}

const linesOf = (operations) => operations.map((one) => JSON.stringify(one)).join("\n");
/** Concurrent changes, and then a read that none of their orders explains. */
const hard = (count, change, read, output) => [
  ...times(count, (i) => ({ process: i, called: 0, returned: 1, input: change(i) })),
  { process: 0, called: 2, returned: 3, input: read, output },
];
const sequential = (count, input) =>
  linesOf(times(count, (i) => ({ process: 0, called: 2 * i, returned: 2 * i + 1, input: input(i) })));
const text = (i, length) => String(i).padEnd(length, "x");

test.each([
  ["queue", hard(13, (i) => ({ f: "enqueue", value: text(i, 100) }), { f: "dequeue" }, "none")],
  ["queue", hard(13, (i) => ({ f: "enqueue", value: text(i, 20_000) }), { f: "dequeue" }, "none")],
  ["map", hard(13, (i) => ({ f: "append", key: 1, value: text(i, 100_000) }), { f: "get", key: 1 }, "none")],
  [
    "multi-register",
    hard(30, (i) => ({ f: "txn", value: [["w", i, text(i, 120)]] }), { f: "txn", value: [["r", 0]] }, [["r", 0, 1]]),
  ],
  [
    "zookeeper",
    hard(
      13,
      (i) => ({ f: "create", path: "/a", sequential: true, data: text(i, 9) }),
      { f: "exists", path: "/" },
      { version: 1 },
    ),
  ],
])("check: a search that would fill the heap is undecided (%s, %#)", (model, operations) => {
  expect(vivarium({ history: linesOf(operations) }, "check", "history")).toEqual([
    3,
    expect.stringMatching(`^undecided after \\d+ steps .*model ${model}\\); the memory is full; .*max-old-space-size`),
  ]);
});

test.each([
  ["numbers", "(state, input) => (state * 31 + input) % 2 ** 30"],
  ["large objects", "(state, input) => Array(10_000).fill(input)"],
])("findOrder: a model whose states are %s is undecided, and its garbage does not affect the next check", (_, next) => {
  const program = `
    import { findOrder } from ${specifierOf("check/index")};
    const model = { init: () => 0, step: (state, input, output) => (output ? undefined : (${next})(state, input)) };
    const operations = Array.from({ length: 14 }, (_, i) => ({ process: i, called: 0, returned: 1, input: i }));
    const last = { process: 0, called: 2, returned: 3, input: 0, output: true };
    console.log(findOrder({ operations: [...operations, last] }, model).outOfMemory, findOrder({ operations }, model).kind);`;
  expect(script(program)).toEqual([0, "true linearizable\n"]);
});

const write = (i) => ({ f: "write", value: i });
test("check: a long history that fits in the heap gets its verdict", () => {
  expect(vivarium({ history: sequential(50_000, write) }, "check", "history")[0]).toBe(0);
});

test.each([
  ["bytes", () => Buffer.alloc(17 * MIB, " "), "larger than 16 MiB, which is a third of the heap"],
  ["invalid bytes", () => Buffer.alloc(8 * MIB, 0x80), "bytes that are not UTF-8"],
  ["values", () => `{"input": [${"{},".repeat(2e6)}]}`, "the heap is too small for this history"],
  ["events", () => "{:process 0 :type :invoke :f :read}{:process 0 :type :ok :f :read}\n".repeat(2e5), "too small"],
  ["rows", () => "0 :invoke :read\n0 :ok :read\n".repeat(3e5), "the heap is too small for this history"],
])("check: a history of too many %s is refused", (_, content, reason) => {
  expect(vivarium({ history: content() }, "check", "history")).toEqual([2, expect.stringContaining(reason)]);
});

test("check: waits for a program that writes its standard input slowly", async () => {
  const child = spawn(process.execPath, [COMMAND, "check", "-"], { stdio: ["pipe", "ignore", "inherit"] });
  const exited = once(child, "exit");
  // The command has begun to read once it has taken more than a pipe holds.
  await new Promise((resolve) => child.stdin.write(Buffer.alloc(MIB, " "), resolve));
  await sleep(100);
  child.stdin.end(sequential(1, write));
  expect(await exited).toEqual([0, null]);
});

test("check: standard input and the initial state have the limit of a file", () => {
  const large = Buffer.alloc(17 * MIB, " ");
  expect(node([COMMAND, "check", "-"], large)).toEqual([2, expect.stringMatching(/standard input: .*than 16 MiB/)]);
  expect(vivarium({ history: sequential(1, write), large }, "check", "history", "--initial", "@large")).toEqual([
    2,
    expect.stringContaining("--initial: it is larger than 16 MiB"),
  ]);
});

test.each([
  ["convert", ["--to", "edn"]],
  ["draw", ["--html", "page.html"]],
])("check: refuses to %s a history that only just fits in the heap", (verb, options) => {
  expect(vivarium({ history: sequential(80_000, write) }, "check", "history", ...options)).toEqual([
    2,
    expect.stringContaining(`the heap is too small to ${verb} this history`),
  ]);
});

const MANY = `{"faults": [${"1,".repeat(300_000)}1]}`;
const TOO_MANY = "too many or too large for the heap";
const pageOf = (data) => `<!doctype html>\n<script type="application/json" id="data">${JSON.stringify(data)}</script>`;

test.each([
  ["bytes", () => Buffer.alloc(7 * MIB, " "), "larger than 6 MiB, which is an eighth of the heap"],
  ["values", () => MANY, TOO_MANY],
  ["values after a comment with a quote", () => `/* " */ ${MANY}`, TOO_MANY],
  ["values in a page", () => pageOf({ recording: {}, experiment: { scenario: MANY } }), TOO_MANY],
  ["spaces", () => `{${" ".repeat(1.5 * MIB)}}`, TOO_MANY],
  ["errors", () => "a ".repeat(200_000), "line 1, column 1: invalid symbol"],
])("replay: a file of too many %s is refused", (_, content, reason) => {
  expect(vivarium({ "a.json": content() }, "replay", "a.json")).toEqual([2, expect.stringContaining(reason)]);
});

test("replay: commas in a string are no values", () => {
  expect(vivarium({ "a.json": JSON.stringify({ about: ",".repeat(100_000) }) }, "replay", "a.json")[0]).toBe(0);
});

test("replay: an output that is too large to examine is kept", () => {
  expect(
    vivarium({ "a.json": "{}", "b.json": `{\n  ${MANY.slice(1)}` }, "replay", "a.json", "--save", "b.json"),
  ).toEqual([2, expect.stringContaining("cannot write b.json")]);
});

test.each([
  ["a saved run", "testing/report/saved-run", 'readRun("report.json")'],
  ["a report", "cli/explore/directory", 'readReportOf(".")'],
  ["a schedule", "real/chaos/schedule", 'readSchedule("report.json", {})'],
])("%s of too many values is refused", (_, module, call) => {
  fs.writeFileSync(path.join(place, "report.json"), MANY);
  const program = `try { (await import(${specifierOf(module)})).${call}; } catch (error) { console.log(error.message); }`;
  expect(script(program)).toEqual([0, expect.stringContaining(TOO_MANY)]);
});

test.each([
  ["members", "dynamicConfigFile=members"],
  ["myid", "server.1=127.0.0.1:1:2\nserver.2=127.0.0.1:3:4\nserver.3=127.0.0.1:5:6"],
])("serve: the file %s has the limit of zoo.cfg", (name, lines) => {
  const files = { "zoo.cfg": `dataDir=.\ninitLimit=5\nsyncLimit=2\n${lines}\n`, [name]: "#".repeat(4 * MIB + 1) };
  expect(vivarium(files, "serve", "zoo.cfg")[1]).toMatch(
    new RegExp(`${name}:? cannot be read: it is larger than 4 MiB`),
  );
});

test.each(
  [
    ["long lines", `set /a '\n${`${"a".repeat(999)}\n`.repeat(20_000)}`, "a quote in it is still open in line"],
    ["empty lines", `set /a '${"\n".repeat(1e7)}`, "a quote in it is still open in line"],
    ["words", `set ${"a ".repeat(1e6)}\n`, "is too long. A command may take"],
  ].map(([name, input, reason]) => ({ name, input, reason })),
)("a script's command of too many $name is refused", ({ input, reason }) => {
  const program = `
    import { readScript } from ${specifierOf("cli/shell/script")};
    try { for await (const { text } of readScript(process.stdin)) console.log(text); } catch (error) { console.log(error.message); }`;
  expect(script(program, `ls /\n${input}`)).toEqual([
    0,
    expect.stringMatching(`^ls /\nthe command in line 2 .*${reason}`),
  ]);
});

test("a line that is too long for an answer confirms nothing", () => {
  const program = `console.log(await (await import(${specifierOf("cli/data/confirm")})).confirm("Sure?", {}));`;
  expect(script(program, `${" ".repeat(2 * MIB)}yes\n`)).toEqual([
    0,
    expect.stringMatching(/false\n.*more than 1 MiB/),
  ]);
});
