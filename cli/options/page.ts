/** `--html` and `--open`, for every command that can draw a run as an HTML page. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { renderPage, whyNoPage } from "../../viewer/html.ts";
import type { PageData } from "../../viewer/recording.ts";
import { writeOutput } from "./output.ts";
import { UsageError } from "./usage.ts";
import { escapeLine } from "../../core/base/printable.ts";

export interface PageOptions {
  readonly html?: string | undefined;
  readonly open?: true | undefined;
}

/** Refuses before a run, and not after it, if its page could not be written. Throws a `UsageError`. */
export function checkPage({ html, open }: PageOptions): void {
  const refusal = html === undefined && open === undefined ? undefined : whyNoPage();
  if (refusal !== undefined) throw new UsageError(refusal);
}

/** Writes the page, if one was asked for, and prints where. The caller has checked the file. Throws a `UsageError`. */
export async function writePage(
  { html, open }: PageOptions,
  record: () => PageData,
  print: (line: string) => void,
): Promise<void> {
  if (html === undefined && open === undefined) return;
  const file = html ?? path.join(mkdtempSync(path.join(tmpdir(), "vivarium-")), "run.html");
  writeOutput(file, renderPage(record()), { makesDirectories: true });
  print(`Run page: ${escapeLine(file)}`);
  if (open === undefined) return;
  try {
    await (await import("open")).default(pathToFileURL(file).href);
  } catch (error) {
    print(`No browser could be started (${(error as Error).message}); open the file yourself.`);
  }
}
