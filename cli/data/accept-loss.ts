/**
 * `vivarium data accept-loss`: lets an ensemble whose quorum has lost data continue from a remaining copy. Writes a
 * request file into the dataDir of a running member, and waits for its answer (core/server/loss-request.ts).
 */
import fs from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { CopyName } from "../../core/server/loss-request.ts";
import {
  ACCEPT_LOSS_ANSWER,
  ACCEPT_LOSS_REQUEST,
  isEmptyCopy,
  LOSS_REFUSED,
  LOSS_TAKEN,
  lossRequest,
} from "../../core/server/loss-request.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import { pathOf } from "../../net/data/read-only-host.ts";
import { describeGivenUp } from "./given-up.ts";
import { outliveOutput, say } from "./records.ts";

/** A member that waits looks for the request twice a second, from three seconds after its start. */
const WAIT_MS = 8000;
const POLL_MS = 50;
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

export async function previewLoss(config: ServeConfig, copy: CopyName | undefined): Promise<boolean> {
  for (const line of describeGivenUp(config, copy)) await say(line);
  await say("Nothing was changed: this is a dry run.");
  return true;
}

/** Returns whether the member has taken the request. One that it has not taken is withdrawn. */
export async function acceptLoss(config: ServeConfig, copy: CopyName | undefined): Promise<boolean> {
  outliveOutput();
  // Scripts read the outcome from standard output, and a file that cannot be read must not prevent a recovery.
  try {
    for (const line of describeGivenUp(config, copy)) await say(line, process.stderr);
  } catch (error) {
    await say(`The writes that are given up cannot be shown: ${(error as Error).message}`, process.stderr);
  }
  const [file, answerFile] = [pathOf(config, ACCEPT_LOSS_REQUEST), pathOf(config, ACCEPT_LOSS_ANSWER)];
  let deadline = performance.now() + WAIT_MS;
  const stopWaiting = (): void => void (deadline = 0);
  for (const signal of SIGNALS) process.once(signal, stopWaiting);
  fs.rmSync(answerFile, { force: true });
  fs.writeFileSync(`${file}.tmp`, lossRequest(Date.now(), copy));
  // The server may be another user, whatever the umask here.
  fs.chmodSync(`${file}.tmp`, 0o644);
  fs.renameSync(`${file}.tmp`, file);
  while (fs.existsSync(file) && performance.now() < deadline) await sleep(POLL_MS);
  for (const signal of SIGNALS) process.off(signal, stopWaiting);
  const refusal = withdraw(file)
    ? "no running member with this directory waits for lost data"
    : refusalIn(answerFile, copy);
  fs.rmSync(answerFile, { force: true });
  const from = copy === undefined ? "the best copy among the voters that are present" : "that copy";
  const outcome = copy !== undefined && isEmptyCopy(copy) ? "starts empty" : `goes on from ${from}`;
  if (refusal === undefined) await say(`The member has taken the request. Its ensemble ${outcome}.`);
  else await say(`Nothing was changed: ${refusal}. "vivarium status" says what it does.`);
  return refusal === undefined;
}

function refusalIn(answerFile: string, copy: CopyName | undefined): string | undefined {
  if (!fs.existsSync(answerFile))
    return copy && "the member runs a release before 0.3.0, which takes neither --copy nor --empty";
  const answer = fs.readFileSync(answerFile, "utf8");
  return answer === LOSS_TAKEN ? undefined : `the member refuses, because ${answer.slice(LOSS_REFUSED.length)}`;
}

/** False if the member has removed the file first. */
function withdraw(file: string): boolean {
  try {
    fs.unlinkSync(file);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return false;
    throw error;
  }
}
