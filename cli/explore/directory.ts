/** A campaign's `--out` directory: its report and failures, from which it resumes. */
import fs from "node:fs";
import path from "node:path";
import { claimDirectory, makeDirectories, prepareDirectory, REASONS, releaseDirectory } from "../../net/directories.ts";
import { ExitCode, StartError } from "../../net/start-error.ts";
import type { CampaignReport } from "../../sim/explore/report.ts";
import { readReport, ReportError } from "../../sim/explore/report.ts";
import { writeJunit } from "../../sim/explore/format-campaign.ts";

const REPORT = "report.json";
const JUNIT = "junit.xml";
const DRAFT = ".tmp";

export class CampaignDirectory {
  readonly #directory: string;
  readonly #claim: string;
  /** Undefined in a new directory. */
  readonly report: CampaignReport | undefined;

  /** Makes it if need be. Throws a {@link StartError} when it cannot be used, or holds something else. */
  constructor(directory: string) {
    this.#directory = directory;
    prepareDirectory(directory, "--out");
    this.#claim = claimDirectory(directory, "--out");
    try {
      // A draft is what an end at a bad moment leaves of the first report.
      const nothing = [path.basename(this.#claim), `${REPORT}${DRAFT}`];
      const isNew = fs.readdirSync(directory).every((name) => nothing.includes(name));
      if (!isNew && !fs.existsSync(path.join(directory, REPORT))) {
        refuse(`--out: ${directory} is not empty and holds no campaign; choose another directory`);
      }
      this.report = isNew ? undefined : readReportOf(directory);
    } catch (error) {
      this.release();
      throw error;
    }
  }

  /** Atomic: a reader, or a restart after a crash, finds the old report or the new one. */
  save(report: CampaignReport): void {
    replace(path.join(this.#directory, REPORT), `${JSON.stringify(report, null, 2)}\n`);
    replace(path.join(this.#directory, JUNIT), writeJunit(report));
  }

  release(): void {
    releaseDirectory(this.#claim);
  }
}

/** Throws a {@link StartError} when there is no report that can be read. */
export function readReportOf(directory: string): CampaignReport {
  const file = path.join(directory, REPORT);
  try {
    return readReport(fs.readFileSync(file, "utf8"));
  } catch (error) {
    if (error instanceof ReportError) return refuse(`${file} ${error.message}`);
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") return refuse(`${directory} holds no report of a campaign`);
    return refuse(`${file} cannot be read: ${REASONS[code ?? ""] ?? message}`);
  }
}

/** Returns the file's name. */
export function saveScenario(directory: string, name: string, text: string): string {
  const file = path.join(directory, `${name}.json`);
  makeDirectories(directory);
  replace(file, text);
  return file;
}

/** Writes all of a file or, when that fails, leaves what was there. */
export function replace(file: string, text: string, draft: string = `${file}${DRAFT}`): void {
  try {
    fs.writeFileSync(draft, text, { flush: true });
    fs.renameSync(draft, file);
  } catch (error) {
    fs.rmSync(draft, { force: true });
    throw error;
  }
}

function refuse(message: string): never {
  throw new StartError(message, ExitCode.invocation);
}
