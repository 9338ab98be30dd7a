/** The sweep of guards, on a small project of its own. */
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ROOT } from "../support/project.ts";
import { changedSince, TESTS as LISTED } from "./mutation/sweep/command.ts";
import { instrument } from "./mutation/sweep/guards.ts";
import { report } from "./mutation/sweep/report.ts";
import type { Verdict } from "./mutation/sweep/sweep.ts";
import { sweep } from "./mutation/sweep/sweep.ts";
import { tryTogether } from "./mutation/sweep/together.ts";

const CODE = `
export function price(count: number, isMember: boolean): number {
  if (count < 0) return 0;
  return Math.min(count, 10) * (isMember && count > 5 ? 1 : 2);
}
export function countDown(n: number): number {
  for (;;) if (n-- === 0) return n;
}
export function open(isBroken: boolean): void {
  if (isBroken) process.exit(1);
}
`;
const TESTS = `
import { expect, test } from "vitest";
import { countDown, open, price } from ${JSON.stringify("../../core/shop/price.ts")};
test("small", () => expect(price(3, false)).toBe(6));
test("member", () => expect(price(7, true)).toBe(7));
test("counts", () => expect(countDown(2)).toBe(-1));
test("opens", () => open(false));
test("broken", () => expect(price(-1, false)).toBe(99));
test("flaky", () => {
  price(20, false);
  expect((process.flakyRuns = (process.flakyRuns ?? 0) + 1) % 3).toBe(1);
});
`;

/** Inside this project, where its tests find vitest. */
function project() {
  fs.mkdirSync(path.join(ROOT, ".vivarium"), { recursive: true });
  const root = fs.mkdtempSync(path.join(ROOT, ".vivarium/sweep-"));
  onTestFinished(() => fs.rmSync(root, { recursive: true, force: true, maxRetries: 5 }));
  const write = (file: string, text: string): void => {
    fs.mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
    fs.writeFileSync(path.join(root, file), text);
  };
  write("package-lock.json", "{}");
  write("core/shop/price.ts", CODE);
  write("test/core/price.test.ts", TESTS);
  const run = (isTimeUp = () => false) =>
    sweep({ root, tests: ["test/core"], workers: 1, select: () => true, isTimeUp, progress() {} });
  return { root, write, run };
}

const survivors = (verdicts: Verdict[]): string[] =>
  verdicts.filter(({ state }) => state !== "caught").map(({ text }) => text);

test("sweep: finds the survivors, resumes, and does not reuse results of changed code", async () => {
  const { write, run } = project();
  expect((await run(() => true)).verdicts.every(({ state }) => state === "open")).toBe(true);

  const { all, verdicts, unused } = await run();
  expect(survivors(verdicts)).toEqual([
    "never count < 0",
    "remove 10 from Math.min(count, 10)",
    "remove isMember from isMember && count > 5",
    "remove count > 5 from isMember && count > 5",
    "never isBroken",
  ]);
  const detailOf = (text: string) => verdicts.find((one) => one.text === text)?.detail;
  expect(detailOf("never n-- === 0")).toContain("the run does not end");
  expect(detailOf("always isBroken")).toContain("crashed");
  expect(unused).toEqual([expect.stringContaining("broken fails without"), expect.stringContaining("flaky is flaky")]);

  const idOf = (text: string): string => all.find((one) => one.text === text)!.id;
  const reasons = { [idOf("never isBroken")]: "wording", [idOf("always isBroken")]: "wording", gone: "speed" };
  const { table, stale } = report(all, verdicts, reasons);
  expect(table).toMatchObject({ shop: { mutations: 12, caught: 7, "without effect": 1, left: 4, open: 0 } });
  expect(stale).toEqual([expect.stringContaining("is caught by"), "gone is no longer in the code"]);

  // The one run loads core.
  expect(await run()).toMatchObject({ verdicts, runs: 1 });

  write("core/shop/price.ts", `// A new line.\n${CODE.replace("process.exit(1)", "return")}`);
  const changed = await run();
  expect(changed.all.map(({ id }) => id)).toEqual(all.map(({ id }) => id));
  expect(survivors(changed.verdicts)).toContain("always isBroken");
});

test("sweep: a group hides no mutation that fails alone, and only such a mutation is caught", async () => {
  // 7 fails alone, 2 and 12 fail only together, and 7 is never reached while 3 is active.
  const fails = (group) => (group.includes(7) && !group.includes(3)) || (group.includes(2) && group.includes(12));
  const outcomes = Array.from({ length: 16 }, () => "untried");
  const suspects = await tryTogether([...outcomes.keys()], {
    together: async (group) => (fails(group) ? undefined : group.filter((one) => one !== 7)),
    alone: async (one) => void (outcomes[one] = fails([one]) ? "caught" : "passed"),
    passed: (one) => (outcomes[one] = "passed"),
    isOver: () => false,
  });
  expect(outcomes).toEqual(Array.from({ length: 16 }, (_, one) => (one === 7 ? "caught" : "passed")));
  expect(suspects).toEqual([12, 7]);
});

test("sweep: mutates syncs and loops, and leaves out planted bugs, assertions and reports", () => {
  const source = `function* f() {
    if (bugs.early && a) return b ? 1 : 2;
    if (!this.#bugs.skip && c) yield* io.must(io.cx.sync(file));
    invariant(d && e, "holds");
    if (g) cx.facts.mark?.(h ? "x" : "y");
    while (i) cx.facts.log("info", "waits", { ms: Math.max(j, 0) });
  }`;
  expect(instrument("f.ts", source, 0).mutations.map(({ text }) => text)).toEqual([
    "always !this.#bugs.skip && c",
    "never !this.#bugs.skip && c",
    "remove io.cx.sync(file)",
    "never while i",
  ]);
});

test("sweep: --changed selects the changed lines and new files", () => {
  const { root, write } = project();
  const git = (line: string) => execFileSync("git", line.split(" "), { cwd: root, stdio: "ignore" });
  git("init");
  git("add core");
  git("-c user.name=a -c user.email=a@example.com -c commit.gpgsign=false commit -m first");
  write("core/shop/price.ts", CODE.replace("count < 0", "count < 1"));
  write("core/new.ts", "");
  const isChanged = changedSince(root, "HEAD");
  const lines = [2, 3, 4].filter((line) => isChanged({ file: "core/shop/price.ts", line, lastLine: line }));
  expect(lines).toEqual([3]);
  expect(isChanged({ file: "core/new.ts", line: 1, lastLine: 1 })).toBe(true);
  expect(() => changedSince(root, "nowhere")).toThrow("git cannot compare");
});

test("the sweep refuses a listed test that does not exist, and its own list has none", async () => {
  const tests = ["test/core", "test/gone.test.ts"];
  await expect(sweep({ root: project().root, tests })).rejects.toThrow("do not exist: test/gone.test.ts");
  expect(LISTED.filter((file) => !fs.existsSync(path.join(ROOT, file)))).toEqual([]);
});
