// The child process for one build. It answers each `{ cell, seed }` with the outcome of one search.
import { simulate } from "vivarium/testing";
import { PROGRAMS } from "./programs.mjs";

process.on("message", (request) => void search(request).then((outcome) => process.send(outcome)));
process.on("disconnect", () => process.exit());

/** `kind` is "passed", "found" for the bug's own violation, or "failed" for anything else. */
async function search({ cell, seed }) {
  const { bug, body } = PROGRAMS[cell.program];
  const { isFixed, advisedAfter } = cell.parameters;
  const test = await body(cell.parameters);
  const options = { ...cell.options, name: cell.program, seed, shrinkFor: 0 };
  try {
    if (advisedAfter !== undefined) options.faultPeriod = await advisedPeriod(options, test, advisedAfter);
    const before = process.cpuUsage();
    await simulate(options, test);
    const { user, system } = process.cpuUsage(before);
    return { kind: "passed", seconds: (user + system) / 1e6 };
  } catch (error) {
    const { violation } = error;
    if (violation === undefined) return { kind: "failed", reason: String(error) };
    const reason = `${violation.property}: ${violation.what}`;
    return { kind: !isFixed && bug.test(reason) ? "found" : "failed", reason };
  }
}

/** Without advice, a test keeps its period. */
async function advisedPeriod(options, test, faultPeriod) {
  // The period may end before the program's first request.
  const { warnings } = await simulate({ ...options, faultPeriod, runs: 10, intended: ["no-request"] }, test);
  const notice = warnings.find((text) => /session.* to expire/.test(text)) ?? "";
  return Number(/Set faultPeriod: (\d+)/.exec(notice)?.[1] ?? faultPeriod);
}
