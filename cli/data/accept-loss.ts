/**
 * `vivarium data accept-loss`: lets an ensemble whose quorum has lost data continue from a remaining copy. Writes a
 * request file into the dataDir of a running member, and waits for its answer and the outcome (core/server/loss-request.ts).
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
  OUTCOME_DONE,
  OUTCOME_OTHER,
  OUTCOME_PENDING,
  outcomeRequest,
  UNHEARD_ANSWER,
  unheardRequest,
} from "../../core/server/loss-request.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import { pathOf } from "../../net/data/read-only-host.ts";
import { describeGivenUp } from "./given-up.ts";
import { outliveOutput, say } from "./records.ts";

/** A member that waits looks for the request twice a second, from three seconds after its start. */
const WAIT_MS = 8000;
/** Long enough for an election and the transfer of a usual tree. */
const OUTCOME_MS = 15_000;
/** A member that has just taken a request reads no other while it synchronizes. */
const UNHEARD_MS = 3000;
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
  const interrupt = new AbortController();
  const stopWaiting = (): void => interrupt.abort();
  for (const signal of SIGNALS) process.once(signal, stopWaiting);
  try {
    const request = lossRequest(Date.now(), copy);
    const answer = await ask(config, request, performance.now() + WAIT_MS, interrupt.signal);
    const refusal = refusalIn(answer, copy);
    if (refusal !== undefined) {
      await say(`Nothing was changed: ${refusal}. "vivarium status" says what it does.`);
      if (answer) await sayUnheard(config, interrupt.signal);
      return false;
    }
    await say("The member has taken the request.");
    await say(describeOutcome(await awaitOutcome(config, interrupt.signal), copy));
    await sayUnheard(config, interrupt.signal);
    return true;
  } finally {
    for (const signal of SIGNALS) process.off(signal, stopWaiting);
  }
}

/** Undefined if no member has read the request. Empty if it has removed the request without an answer. */
async function ask(
  config: ServeConfig,
  request: string,
  deadline: number,
  signal: AbortSignal,
): Promise<string | undefined> {
  const [file, answerFile] = [pathOf(config, ACCEPT_LOSS_REQUEST), pathOf(config, ACCEPT_LOSS_ANSWER)];
  fs.rmSync(answerFile, { force: true });
  fs.writeFileSync(`${file}.tmp`, request);
  // The server may be another user, whatever the umask here.
  fs.chmodSync(`${file}.tmp`, 0o644);
  fs.renameSync(`${file}.tmp`, file);
  while (fs.existsSync(file) && performance.now() < deadline && !signal.aborted) await sleep(POLL_MS);
  const answer = withdraw(file) ? undefined : fs.existsSync(answerFile) ? fs.readFileSync(answerFile, "utf8") : "";
  fs.rmSync(answerFile, { force: true });
  return answer;
}

async function sayUnheard(config: ServeConfig, signal: AbortSignal): Promise<void> {
  const answer = await ask(config, unheardRequest(Date.now()), performance.now() + UNHEARD_MS, signal);
  const ids = answer?.startsWith(UNHEARD_ANSWER) ? answer.slice(UNHEARD_ANSWER.length) : "";
  if (ids === "") return;
  const servers = `${ids.includes(",") ? "servers" : "server"} ${ids}`;
  await say(
    `The member has not heard from ${servers}, which may have later writes than any shown here.`,
    process.stderr,
  );
}

function refusalIn(answer: string | undefined, copy: CopyName | undefined): string | undefined {
  if (answer === undefined) return "no running member with this directory waits for lost data";
  if (answer === "") return copy && "the request was removed without an answer";
  return answer === LOSS_TAKEN ? undefined : `the member refuses, because ${answer.slice(LOSS_REFUSED.length)}`;
}

/** The member's last answer. */
async function awaitOutcome(config: ServeConfig, signal: AbortSignal): Promise<string> {
  const deadline = performance.now() + OUTCOME_MS;
  let last = `${OUTCOME_PENDING}the member has not reported it`;
  while (last.startsWith(OUTCOME_PENDING) && performance.now() < deadline && !signal.aborted)
    last = (await ask(config, outcomeRequest(Date.now()), deadline, signal)) ?? last;
  return last;
}

function describeOutcome(answer: string, copy: CopyName | undefined): string {
  const from = copy === undefined ? "the best copy among the voters that are present" : "that copy";
  if (answer === OUTCOME_DONE)
    return `The member serves, and its ensemble ${copy !== undefined && isEmptyCopy(copy) ? "has started empty" : `continues from ${from}`}.`;
  const prefix = [OUTCOME_PENDING, OUTCOME_OTHER].find((one) => answer.startsWith(one));
  const why = answer.slice(prefix?.length);
  return (
    `${prefix === OUTCOME_OTHER ? "The request has not taken effect" : "The outcome is not known yet"}: ${why}. ` +
    'Run "vivarium status" on every member. If one still waits after a minute, follow the reason that it prints.'
  );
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
