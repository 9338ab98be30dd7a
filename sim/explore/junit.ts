/** Writes JUnit XML, which CI servers read. */

export interface TestCase {
  readonly name: string;
  readonly seconds?: number;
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
  const counts = `tests="${cases.length}" failures="${problems.length - errors}"${errors > 0 ? ` errors="${errors}"` : ""}`;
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

function formatCase(command: string, { name, seconds, problem }: TestCase): string[] {
  const start = `    <testcase classname="${command}" name="${escaped(name)}"${seconds === undefined ? "" : ` time="${seconds}"`}`;
  if (problem === undefined) return [`${start}/>`];
  const { isError, type, message, text } = problem;
  const tag = isError ? "error" : "failure";
  return [
    `${start}>`,
    `      <${tag} type="${escaped(type)}" message="${escaped(message)}">${escaped(text)}</${tag}>`,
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
