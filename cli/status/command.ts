/** `vivarium status`: one server with the lines and exit codes of `zkServer.sh status`, or several in a table. */
import type { Command } from "commander";
import { cite } from "../../core/base/manual.ts";
import { escapeLine } from "../../core/base/printable.ts";
import { askStatus } from "./ask.ts";
import { fieldOf, isNotServing } from "./reply.ts";
import { reportEnsemble } from "./table.ts";
import { addressOf, isAddress, printError, type Target, targetIn, targetsAt } from "./targets.ts";

const HELP = `
Sends srvr to the client port in zoo.cfg or its dynamic configuration file. If there is only a secureClientPort,
the zookeeper.ssl.* properties in CLIENT_JVMFLAGS, SERVER_JVMFLAGS and JVMFLAGS name the key and trust stores.
If they name no key store, ssl.client.keyStore in zoo.cfg is used, and by default its ssl.trustStore.
For host:port, -Dzookeeper.client.secure=true there selects TLS, as it does for the shell.

Exit code: 0 if the server serves, otherwise 1. If a member does not serve, standard error has the reason,
a command that helps, and the name of the reason in ${cite("notServing")}. So it does if members have the data of
two ensembles, or if a standalone server refuses writes. It also names each port that a member has yet to bind,
a shortage of file descriptors, recent refusals between members, the last loss of data that the ensemble has
accepted, and the members that keep session passwords public.

Several arguments, or a connect string with several servers, give a table with a row for each member. LAG is the
number of transactions by which a member is behind the leader. The members answer at slightly different times,
so it varies under load. It is "-" unless exactly one leader answers and the member's zxid has that leader's epoch,
which after an election may take until the first write. CLIENTS counts the open connections. A member that does
not serve reports no numbers, even if it keeps its clients through an election. The exit code is 0 only if
every member serves as a leader, follower or observer, and no member is a second leader or has a later epoch than
the leader. Each member's lines on standard error begin with its address.`;

export function register(command: Command): void {
  command
    .argument(
      "[zoo.cfg|host:port...]",
      "each server's configuration file or client port, or a connect string; default: localhost:2181",
    )
    .addHelpText("after", HELP)
    .action(async (given: string[]) => {
      process.exitCode = (await printStatusOf(given)) ? 0 : 1;
    });
}

async function printStatusOf(given: readonly string[]): Promise<boolean> {
  if (given.length === 0) return printServer({ host: "localhost", port: 2181, isSecure: false });
  const isAlone = given.length === 1;
  const targets = given.flatMap((each) => (isAddress(each, isAlone) ? targetsAt(each) : configuredIn(each)));
  if (!targets.every((target) => target !== undefined)) return false;
  return targets.length === 1 ? printServer(targets[0]!) : printEnsemble(targets);
}

function configuredIn(file: string): Target | undefined {
  process.stderr.write(`Using config: ${escapeLine(file)}\n`);
  const target = targetIn(file);
  if (target === undefined)
    process.stdout.write("Unable to find either secure or unsecure client port in any configs. Terminating.\n");
  return target;
}

/** Standard output has only Apache's lines. The cause of a failure goes to standard error. */
async function printServer(target: Target): Promise<boolean> {
  const { host, port, isSecure } = target;
  process.stdout.write(`Client port found: ${port}. Client address: ${escapeLine(host)}. Client SSL: ${isSecure}.\n`);
  const { answer, notices, failure, hints } = await askStatus(target);
  for (const notice of notices) process.stderr.write(`${escapeLine(notice)}\n`);
  if (failure === undefined) {
    process.stdout.write(`Mode: ${escapeLine(fieldOf(answer, "Mode")!)}\n`);
    return true;
  }
  for (const message of [failure, ...hints]) printError(message);
  if (isNotServing(answer))
    printError(
      "the server is running, but it is not serving clients; for scripts, zkServer.sh's line for that follows",
    );
  process.stdout.write("Error contacting service. It is probably not running.\n");
  return false;
}

async function printEnsemble(targets: readonly Target[]): Promise<boolean> {
  const replies = Array.from(Map.groupBy(targets, addressOf), async ([address, same]) => {
    if (same.length > 1) printError(`${address} is named more than once; check that no member is left out`);
    return { address, ...(await askStatus(same[0]!)) };
  });
  const { table, remarks, isHealthy } = reportEnsemble(await Promise.all(replies));
  for (const line of table) process.stdout.write(`${line}\n`);
  for (const line of remarks) process.stderr.write(`${line}\n`);
  return isHealthy;
}
