/** The manual's steps for session passwords, and the takeover that secret ones prevent. */
import fs from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import type { SessionId } from "../../../core/base/ids.ts";
import { ASK_WHY } from "../../../core/protocol/words.ts";
import { publicPassword } from "../../../core/session/password.ts";
import { COMMAND } from "../../support/project.ts";
import { until } from "../../support/until.ts";
import type { Ensemble, Member } from "./ensemble.ts";
import { fourLetterWord, run } from "./processes.ts";
import { RawClient } from "./raw-client.ts";

const PUBLIC_PASSWORDS = "secretSessionPasswords=false\n";
const MAY_DOWNGRADE = /a downgrade or a return to Apache ZooKeeper is safe/;

/** A change of the passwords takes a session timeout. */
const TIMEOUT = 120_000;
/** Each `status` is a process. So it is repeated when the server's answer has changed, or else after this many looks. */
const LOOKS_MAX = 15;
const LOOK_PAUSE_MS = 200;

/** The lines of the server's answer that `status` prints. */
async function stateOf({ clientPort }: Member): Promise<string | undefined> {
  const answer = await fourLetterWord(clientPort, `srvr${ASK_WHY}`, 1000);
  return answer?.match(/^(Mode|Warning|Note): .*$/gm)?.join();
}

/** Repeats `vivarium status` until the member serves and the output is the wanted one. Returns that output. */
export async function awaitStatus(member: Member, wanted: RegExp | ((output: string) => boolean)): Promise<string> {
  let last = "";
  let known: string | undefined;
  const ask = async (): Promise<string | false> => {
    const before = known;
    for (let looks = 0; looks < LOOKS_MAX && (known = await stateOf(member)) === before; looks++)
      await pause(LOOK_PAUSE_MS);
    const { code, output } = await run(process.execPath, [COMMAND, "status", member.configFile]);
    last = output;
    return code === 0 && (wanted instanceof RegExp ? wanted.test(output) : wanted(output)) && output;
  };
  return until(`the status of member ${member.id} is ${String(wanted)}`, ask, TIMEOUT).catch((error: unknown) => {
    throw new Error(`${String(error)}\n${last}\n${member.log(4000)}`, { cause: error });
  });
}

/** Waits for the election that follows the last member's upgrade or migration. */
export async function awaitLastElection(members: readonly Member[]): Promise<void> {
  for (const member of members) await awaitStatus(member, (output) => !output.includes("passwords are public"));
}

/** Waits until `status` no longer mentions the passwords on any of the members. */
export async function awaitSecretPasswords(members: readonly Member[]): Promise<void> {
  for (const member of members) await awaitStatus(member, (output) => !output.includes("passwords"));
}

/** Steps 1 and 2 of "Go back to Apache" in migration.md. Returns step 7, which removes the setting again. */
export async function prepareDowngrade(ensemble: Ensemble, member: Member): Promise<() => void> {
  fs.appendFileSync(member.configFile, PUBLIC_PASSWORDS);
  await ensemble.restart(member, "vivarium");
  await awaitStatus(member, MAY_DOWNGRADE);
  return () =>
    fs.writeFileSync(member.configFile, fs.readFileSync(member.configFile, "utf8").replace(PUBLIC_PASSWORDS, ""));
}

/** Whether the server lets a client resume the session with the password of Apache's formula. */
export async function canTakeOver(port: number, id: bigint): Promise<boolean> {
  const password = Buffer.from(publicPassword(id as SessionId));
  try {
    (await RawClient.connect(port, 30_000, { id, password })).drop();
    return true;
  } catch (error) {
    if (String(error).includes("the session has expired")) return false;
    throw error;
  }
}
