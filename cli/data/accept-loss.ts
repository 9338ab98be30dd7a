/**
 * `vivarium data accept-loss`: lets an ensemble whose quorum has lost data continue from the best remaining copy.
 * Writes a request file into the dataDir of a running member, and waits until the member consumes (deletes) it.
 */
import fs from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { ACCEPT_LOSS_REQUEST } from "../../core/server/loss-request.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import { pathOf } from "../../net/data/read-only-host.ts";
import { say } from "./records.ts";

/** A member that waits looks for the request twice a second, from three seconds after its start. */
const WAIT_MS = 8000;
const POLL_MS = 50;
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Returns whether the member has taken the request. One that it has not taken is withdrawn. */
export async function acceptLoss(config: ServeConfig): Promise<boolean> {
  const file = pathOf(config, ACCEPT_LOSS_REQUEST);
  let deadline = performance.now() + WAIT_MS;
  const stopWaiting = (): void => void (deadline = 0);
  for (const signal of SIGNALS) process.once(signal, stopWaiting);
  fs.writeFileSync(`${file}.tmp`, `${Date.now()}`);
  // The server may be another user, whatever the umask here.
  fs.chmodSync(`${file}.tmp`, 0o644);
  fs.renameSync(`${file}.tmp`, file);
  while (fs.existsSync(file) && performance.now() < deadline) await sleep(POLL_MS);
  for (const signal of SIGNALS) process.off(signal, stopWaiting);
  if (withdraw(file)) {
    await say(
      'Nothing was changed: no running member with this directory waits for lost data. "vivarium status" says what it does.',
    );
    return false;
  }
  await say(
    "The member has taken the request. Its ensemble goes on from the best copy among the voters that are present.",
  );
  return true;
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
