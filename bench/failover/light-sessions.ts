/** Thousands of sessions on raw connections, which only ping and never reconnect. */
import { InvalidArgumentError } from "commander";
import { whole } from "../../cli/options/integer.ts";
import { RawClient, type Session } from "../../test/interop/support/raw-client.ts";
import { SESSION_TIMEOUT } from "./setup.ts";

/** Apache's listen backlog is 50. */
const OPENED_AT_ONCE = 32;
/** For a process's other connections, its pipes and its files. */
const SPARE_FILES = 500;

/** An option parser for a number of connections, which must fit the limit of open files that the servers inherit too. */
export function connectionCount(min: number): (text: string) => number {
  return (text) => {
    const count = whole(min)(text);
    const { userLimits } = process.report.getReport() as { userLimits?: { open_files: { soft: number | string } } };
    const limit = userLimits?.open_files.soft;
    if (typeof limit !== "number" || count + SPARE_FILES <= limit) return count;
    throw new InvalidArgumentError(`A process may open ${limit} files. Raise \`ulimit -n\` to ${count + SPARE_FILES}.`);
  };
}

/** Opens a session, or resumes one. It pings as often as the Java client does. */
export function connectLight(
  port: number,
  { resume, onEvent }: { readonly resume?: Session; readonly onEvent?: (path: string) => void } = {},
): Promise<RawClient> {
  return RawClient.connect(port, SESSION_TIMEOUT, resume, { pingInterval: SESSION_TIMEOUT / 3, onEvent });
}

/** Calls `open` for each index below `count`, a few at a time. */
export async function openMany<Opened>(count: number, open: (index: number) => Promise<Opened>): Promise<Opened[]> {
  const opened: Opened[] = [];
  let next = 0;
  const openRest = async (): Promise<void> => {
    for (let index = next++; index < count; index = next++) opened[index] = await open(index);
  };
  await Promise.all(Array.from({ length: OPENED_AT_ONCE }, openRest));
  return opened;
}
