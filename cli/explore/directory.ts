/** The `--out` directory of `vivarium explore`: the failures and resumable report of a campaign (a range of seeds). */
import { randomUUID } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { readJsonText } from "../../net/system/large-file.ts";
import {
  claimDirectory,
  makeDirectories,
  prepareDirectory,
  REASONS,
  releaseDirectory,
} from "../../net/system/directories.ts";
import { ExitCode, StartError } from "../../net/system/start-error.ts";
import type { CampaignReport } from "../../sim/explore/report.ts";
import { readReport, ReportError } from "../../sim/explore/report.ts";
import { writeJunit } from "../../sim/explore/format-campaign.ts";
import { freeStem, whyProtected } from "../../net/system/output-file.ts";
import { junitReportOf } from "../options/output-kinds.ts";
import { keepCopy } from "../options/replaced.ts";
import { SAVED_SCENARIO } from "../options/saved-scenario.ts";

const REPORT = "report.json";
const JUNIT = "junit.xml";
const TEMP_SUFFIX = ".tmp";

export class CampaignDirectory {
  readonly #directory: string;
  readonly #lockFile: string;
  /** Undefined in a new directory. */
  readonly report: CampaignReport | undefined;

  /** Creates and locks the directory. Throws a {@link StartError} if it is unusable or holds other files. */
  constructor(directory: string) {
    this.#directory = directory;
    prepareDirectory(directory, "--out");
    this.#lockFile = claimDirectory(directory, "--out");
    try {
      // A crash while the first report was being written leaves its temporary file.
      const ignored = [path.basename(this.#lockFile), `${REPORT}${TEMP_SUFFIX}`];
      const isNew = fs.readdirSync(directory).every((name) => ignored.includes(name));
      if (!isNew && !fs.existsSync(path.join(directory, REPORT))) {
        refuse(`--out: ${directory} is not empty and holds no campaign; choose another directory`);
      }
      this.report = isNew ? undefined : readReportOf(directory);
      const reason = whyProtected(path.join(directory, JUNIT), junitReportOf("explore"));
      if (reason !== undefined) refuse(`--out: ${reason}; choose another directory`);
    } catch (error) {
      this.release();
      throw error;
    }
  }

  /** Atomic: a reader, or a restart after a crash, finds the old report or the new one. */
  save(report: CampaignReport): void {
    this.#replace(REPORT, `${JSON.stringify(report, null, 2)}\n`);
    this.#replace(JUNIT, writeJunit(report));
  }

  /** The temporary name is fixed, so that a resumed campaign removes what a crash has left. */
  #replace(name: string, text: string): void {
    const file = path.join(this.#directory, name);
    replace(file, text, `${file}${TEMP_SUFFIX}`);
  }

  release(): void {
    releaseDirectory(this.#lockFile);
  }
}

/** Throws a {@link StartError} when there is no report that can be read. */
export function readReportOf(directory: string): CampaignReport {
  const file = path.join(directory, REPORT);
  try {
    return readReport(readJsonText(file));
  } catch (error) {
    if (error instanceof ReportError) return refuse(`${file} ${error.message}`);
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") return refuse(`${directory} holds no report of a campaign`);
    return refuse(`${file} cannot be read: ${REASONS[code ?? ""] ?? message}`);
  }
}

export function saveScenario(directory: string, name: string, text: string, print: (text: string) => void): string {
  const file = `${freeStem(path.join(directory, name), { ".json": SAVED_SCENARIO })}.json`;
  makeDirectories(directory);
  keepCopy(file, [text], print);
  replace(file, text);
  return file;
}

/** Replaces a file atomically. On failure, the old content stays. */
export function replace(file: string, text: string, temporary: string = temporaryBeside(file)): void {
  try {
    fs.writeFileSync(temporary, text, { flush: true });
    fs.renameSync(temporary, file);
  } catch (error) {
    fs.rmSync(temporary, { force: true });
    throw error;
  }
}

/** Not `FILE.tmp`, which may be the user's, or that of another invocation. */
function temporaryBeside(file: string): string {
  return path.join(path.dirname(file), `.vivarium-${randomUUID()}${TEMP_SUFFIX}`);
}

function refuse(message: string): never {
  throw new StartError(message, ExitCode.invocation);
}
