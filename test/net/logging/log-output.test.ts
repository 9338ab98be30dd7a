import { Writable } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { LogOutputQueue } from "../../../net/logging/log-output.ts";

const LIMITS = { log: 100_000, audit: 400_000 };
const line = (i: number): string => `${String(i).padStart(99)}\n`;

/** A reader that takes nothing until `resume`. */
function stuck(): { out: LogOutputQueue; stream: Writable; taken: string[]; reports: string[]; resume: () => void } {
  const [taken, reports]: [string[], string[]] = [[], []];
  let held: (() => void) | undefined;
  let isStuck = true;
  const stream = new Writable({
    write(bytes: Buffer, _encoding, done) {
      taken.push(bytes.toString());
      if (isStuck) held = done;
      else done();
    },
  });
  const out = new LogOutputQueue(stream, LIMITS);
  out.reports = { began: (kind) => reports.push(kind), ended: (kind, lines) => reports.push(`${lines} ${kind}`) };
  const resume = (): void => {
    isStuck = false;
    held?.();
  };
  return { out, stream, taken, reports, resume };
}

test("slow log output: the backlog is bounded, log lines are dropped before audit lines, with a report", async () => {
  const { out, stream, taken, reports, resume } = stuck();
  for (let i = 0; i < 20_000; i++) out.write(line(i), i % 2 === 0 ? "log" : "audit");
  expect(stream.writableLength).toBeLessThan(LIMITS.audit + 70_000);
  expect(reports).toEqual(["log", "audit"]);
  const { log, audit } = out.dropped;
  expect(audit).toBeLessThan(log);
  resume();
  await nextTurn();
  expect(reports.slice(2)).toEqual([`${log} log`, `${audit} audit`]);
  const written = taken.join("").trim().split("\n").map(Number);
  expect(written.length + log + audit).toBe(20_000);
  expect(written).toEqual(written.toSorted((a, b) => a - b));
  expect(out.waiting).toEqual({ log: 0, audit: 0 });
  out.write("again\n");
  expect(taken.at(-1)).toBe("again\n");
});

test("a short stall of the log stream loses no line, even if other code's write caused it", async () => {
  const { out, stream, taken, reports, resume } = stuck();
  stream.write("banner\n");
  for (const text of ["a\n", "b\n", "c\n"]) out.write(text);
  resume();
  await nextTurn();
  expect([taken.join(""), reports]).toEqual(["banner\na\nb\nc\n", []]);
});

test("log lines for a closed stream are counted as dropped", async () => {
  const out = new LogOutputQueue(new Writable({ write: (_bytes, _encoding, done) => done(new Error("EPIPE")) }));
  out.write("a\nb\n", "audit", 2);
  await nextTurn();
  out.write("c\n");
  await nextTurn();
  expect(out.dropped).toEqual({ log: 1, audit: 2 });
});
