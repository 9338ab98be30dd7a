/** `--html` and `--open`, for every command that can draw a run as an HTML page. */
import { existsSync, mkdtempSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { makeDirectories } from "../../net/directories.ts";
import { renderPage } from "../../viewer/html.ts";
import type { PageData } from "../../viewer/recording.ts";
import { UsageError } from "./usage.ts";

export interface PageOptions {
  readonly html?: string | undefined;
  readonly open?: true | undefined;
}

/** Writes the page, if one was asked for, and prints where. Throws a {@link UsageError}. */
export async function writePage(
  { html, open }: PageOptions,
  record: () => PageData,
  print: (line: string) => void,
): Promise<void> {
  if (html === undefined && open === undefined) return;
  const file = html ?? path.join(mkdtempSync(path.join(tmpdir(), "vivarium-")), "run.html");
  const page = renderPage(record());
  try {
    // A slip such as `--html failure.json` must not destroy the input.
    const isTaken =
      existsSync(file) && statSync(file).isFile() && !/^(<!doctype html|$)/i.test(readFileSync(file, "utf8"));
    if (isTaken) throw new Error("it exists and is not an HTML page");
    makeDirectories(path.dirname(file));
    writeFileSync(file, page);
  } catch (error) {
    throw new UsageError(`cannot write ${file}: ${(error as Error).message}`, { cause: error });
  }
  print(`Run page: ${file}`);
  if (open === undefined) return;
  try {
    await (await import("open")).default(pathToFileURL(file).href);
  } catch (error) {
    print(`No browser could be started (${(error as Error).message}); open the file yourself.`);
  }
}
