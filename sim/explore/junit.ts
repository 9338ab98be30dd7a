/** Writes JUnit XML, which CI servers read. */

export interface TestCase {
  readonly name: string;
  readonly seconds?: number;
  /** Why the test has no result. */
  readonly skipped?: string;
  /** What a test that has passed did not check. */
  readonly limits?: string;
  readonly problem?: {
    /** The test could not be carried out, as opposed to a failure. */
    readonly isError?: boolean;
    readonly type: string;
    readonly message: string;
    readonly text: string;
  };
}

/** One suite, named after a command of `vivarium`. */
export function formatJunit(
  command: string,
  seconds: number,
  properties: Readonly<Record<string, string>>,
  cases: readonly TestCase[],
): string {
  const problems = cases.flatMap(({ problem }) => problem ?? []);
  const errors = problems.filter(({ isError }) => isError).length;
  const skipped = cases.filter((one) => one.skipped !== undefined).length;
  const counts = `tests="${cases.length}" failures="${problems.length - errors}" errors="${errors}"${skipped > 0 ? ` skipped="${skipped}"` : ""}`;
  const listed = Object.entries(properties).map(
    ([name, value]) => `<property name="${name}" value="${escaped(value)}"/>`,
  );
  return [
    `<?xml version="1.0" encoding="UTF-8"?>`,
    `<testsuites>`,
    `  <testsuite name="vivarium ${command}" ${counts} time="${seconds}">`,
    `    <properties>${listed.join("")}</properties>`,
    ...cases.flatMap((one) => formatCase(command, one)),
    `  </testsuite>`,
    `</testsuites>`,
    ``,
  ].join("\n");
}

function formatCase(command: string, { name, seconds, skipped, limits, problem }: TestCase): string[] {
  const start = `    <testcase classname="${command}" name="${escaped(name)}"${seconds === undefined ? "" : ` time="${seconds}"`}`;
  if (skipped !== undefined) return [`${start}>`, `      <skipped message="${escaped(skipped)}"/>`, `    </testcase>`];
  if (limits !== undefined)
    return [`${start}>`, `      <system-out>${escaped(limits)}</system-out>`, `    </testcase>`];
  if (problem === undefined) return [`${start}/>`];
  const { isError, type, message, text } = problem;
  // Some CI servers show only the body, and the output of a test that could not run does not say why.
  const body = isError && !text.includes(message) ? `${text}\n${message}`.trimStart() : text;
  const tag = isError ? "error" : "failure";
  return [
    `${start}>`,
    `      <${tag} type="${escaped(type)}" message="${escaped(message)}">${escaped(body)}</${tag}>`,
    `    </testcase>`,
  ];
}

/** XML cannot represent most control characters, so they are replaced. */
function escaped(text: string): string {
  const known: Readonly<Record<string, string>> = {
    "&": "&amp;",
    "<": "&lt;",
    ">": "&gt;",
    '"': "&quot;",
    "\n": "&#10;",
  };
  return text.replace(/[&<>"\n]|[^\x20-\ufffd]/g, (found) => known[found] ?? "\ufffd");
}
