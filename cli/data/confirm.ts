/** The question before a command changes a server's data. */
import { readAnswers } from "../options/answers.ts";
import { say } from "./records.ts";

export async function confirm(question: string, { yes }: { readonly yes?: true }): Promise<boolean> {
  if (yes) return true;
  await say(`${question} Type yes to continue:`);
  const lines = readAnswers({ input: process.stdin });
  const answer = await lines[Symbol.asyncIterator]().next();
  lines.close();
  if (answer.done !== true && answer.value.trim().toLowerCase() === "yes") return true;
  await say("Nothing was changed.");
  return false;
}
