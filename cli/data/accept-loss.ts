/**
 * `vivarium data accept-loss`: lets an ensemble whose quorum has lost data continue from a remaining copy. Writes a
 * request file into the dataDir of a running member, and waits for its answer (core/server/loss-request.ts).
 */
import fs from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { CopyName } from "../../core/server/loss-request.ts";
import {
  ACCEPT_LOSS_REQUEST,
  isEmptyCopy,
  LOSS_REFUSED,
  LOSS_TAKEN,
  lossRequest,
} from "../../core/server/loss-request.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import { pathOf } from "../../net/data/read-only-host.ts";
import { say } from "./records.ts";

/** A member that waits looks for the request twice a second, from three seconds after its start. */
const WAIT_MS = 8000;
const POLL_MS = 50;
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Returns whether the member has taken the request. One that it has not taken is withdrawn. */
export async function acceptLoss(config: ServeConfig, copy: CopyName | undefined): Promise<boolean> {
  const file = pathOf(config, ACCEPT_LOSS_REQUEST);
  const request = lossRequest(Date.now(), copy);
  let deadline = performance.now() + WAIT_MS;
  const stopWaiting = (): void => void (deadline = 0);
  for (const signal of SIGNALS) process.once(signal, stopWaiting);
  fs.writeFileSync(`${file}.new`, request);
  // The server may be another user, whatever the umask here.
  fs.chmodSync(`${file}.new`, 0o644);
  fs.renameSync(`${file}.new`, file);
  while (contentOf(file) === request && performance.now() < deadline) await sleep(POLL_MS);
  for (const signal of SIGNALS) process.off(signal, stopWaiting);
  const answer = contentOf(file);
  fs.rmSync(file, { force: true });
  const isTaken = answer === (copy === undefined ? undefined : LOSS_TAKEN);
  if (!isTaken) await say(`Nothing was changed: ${whyNotTaken(answer)}. "vivarium status" says what it does.`);
  else if (copy !== undefined && isEmptyCopy(copy))
    await say("The member has taken the request. Its ensemble starts empty.");
  else
    await say(
      `The member has taken the request. Its ensemble goes on from ${copy === undefined ? "the best copy among the voters that are present" : "that copy"}.`,
    );
  return isTaken;
}

function whyNotTaken(answer: string | undefined): string {
  if (answer === undefined) return "the member runs a release before 0.3.0, which takes neither --copy nor --empty";
  if (answer.startsWith(LOSS_REFUSED)) return `the member refuses, because ${answer.slice(LOSS_REFUSED.length)}`;
  return "no running member with this directory waits for lost data";
}

function contentOf(file: string): string | undefined {
  try {
    return fs.readFileSync(file, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}
