import { rmSync } from "node:fs";
import { onTestFinished } from "vitest";
import { simulate } from "../../../testing/index.ts";
import type { SimulateOptions, Summary, World } from "../../../testing/index.ts";

/** The failures and notes of a test without a violation. The runs that they save stay until the test ends. */
export async function warningsOf(body: (world: World) => unknown, options: SimulateOptions<undefined> = {}) {
  return keepingFiles(await simulate({ runs: 1, faults: [], strict: false, ...options }, body));
}

export function keepingFiles({ warnings }: Summary) {
  for (const file of warnings.flatMap((warning) => savedRunIn(warning) ?? []))
    onTestFinished(() => rmSync(file, { force: true }));
  return warnings;
}

export const savedRunIn = (warning: string) => /\.vivarium\/[\w-]+\.json/.exec(warning)?.[0];

/** A job that makes one request and closes its client. */
export const visit = async ({ connect }) => {
  const zk = await connect();
  await zk.create("/visit-", null, { mode: "persistent_sequential" });
  await zk.close();
};
