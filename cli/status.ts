/** `vivarium status [zoo.cfg | host:port]`: the mode of a server, with the lines and exit codes of `zkServer.sh status`. */
import { existsSync } from "node:fs";
import net from "node:net";
import path from "node:path";
import tls from "node:tls";
import type { Command } from "commander";
import { cite } from "../core/base/manual.ts";
import { escapeLine } from "../core/base/printable.ts";
import { isZooKeeperError } from "../core/client/errors.ts";
import { parseConnectString } from "../core/client/hosts.ts";
import { ASK_WHY } from "../core/protocol/words.ts";
import { ON_SOCKET } from "../net/client/dialling.ts";
import type { SocketObserver } from "../net/client/dialling.ts";
import { readClientConfig } from "../net/config/client.ts";
import { earlierConfigs } from "../net/config/earlier.ts";
import type { ServeConfig } from "../net/config/file.ts";
import { inspectConfig } from "../net/config/file.ts";
import { Findings } from "../net/config/findings.ts";
import { readTextFile } from "../net/system/read-file.ts";
import { detailOf } from "../net/host/connection.ts";
import { StartError } from "../net/system/start-error.ts";
import { serverName } from "../net/tls/server-name.ts";
import { MissingServerIdError, UnlistedServerError } from "../net/config/server-id.ts";

/** The timeout of Apache's FourLetterWordMain. */
const TIMEOUT_MS = 5000;
const ANSWER_BYTES_MAX = 64 * 1024;
const CLOSED = "the server closed the connection";
const MAY_RUN =
  "a running server also closes new connections if it has no file descriptor left, or is at maxClientCnxns or maxCnxns; " +
  "its log then says so";
/** Has a port, or is a URL. A Windows path has no digit after its colon. */
const ADDRESS = /^[^/\\]*:(\d|\/\/)/;

const HELP = `
Sends srvr to the client port in zoo.cfg or its dynamic configuration file. If there is only a secureClientPort,
the zookeeper.ssl.* properties in CLIENT_JVMFLAGS, SERVER_JVMFLAGS and JVMFLAGS name the key and trust stores.
If they name no key store, ssl.client.keyStore in zoo.cfg is used, and by default its ssl.trustStore.
For host:port, -Dzookeeper.client.secure=true there selects TLS, as it does for the shell.

Exit code: 0 if the server serves, otherwise 1. If a member does not serve, standard error has the reason,
a command that helps, and the name of the reason in ${cite("notServing")}. So it does if members have the data of
two ensembles, or if a standalone server refuses writes. It also names each port that a member has yet to bind,
a shortage of file descriptors, recent refusals between members, the last loss of data that the ensemble has
accepted, and the members that keep session passwords public.`;

interface Target {
  readonly host: string;
  readonly port: number;
  readonly isSecure: boolean;
  /** Its zoo.cfg, if the server asks for a certificate. */
  readonly storesFrom?: string | undefined;
  /** The error with which the server would not start, if its `myid` is missing. */
  readonly missingId?: string | undefined;
}

export function register(command: Command): void {
  command
    .argument("[zoo.cfg|host:port]", "the server's configuration file, or its client port; default: localhost:2181")
    .addHelpText("after", HELP)
    .action(async (given: string | undefined) => {
      process.exitCode = (await printStatusOf(given)) ? 0 : 1;
    });
}

async function printStatusOf(given: string | undefined): Promise<boolean> {
  if (given === undefined) return printStatus({ host: "localhost", port: 2181, isSecure: false });
  if (ADDRESS.test(given) && !existsSync(given)) {
    const target = targetAt(given);
    return target !== undefined && printStatus(target);
  }
  process.stderr.write(`Using config: ${escapeLine(given)}\n`);
  const target = targetIn(given);
  if (target !== undefined) return printStatus(target);
  process.stdout.write("Unable to find either secure or unsecure client port in any configs. Terminating.\n");
  return false;
}

/** Standard output has only Apache's lines. The cause of a failure goes to standard error. */
async function printStatus(target: Target): Promise<boolean> {
  const { host, port, isSecure } = target;
  process.stdout.write(`Client port found: ${port}. Client address: ${escapeLine(host)}. Client SSL: ${isSecure}.\n`);
  let answer = "";
  try {
    answer = await ask(target, "srvr");
    const mode = /^Mode: .*$/m.exec(answer)?.[0];
    // One of our servers may also serve while another waits beside it, or while it takes no writes.
    if (mode === undefined || /vivarium/i.test(answer)) await printWaitReason(target);
    if (mode === undefined) throw new Error(answer.split("\n")[0] || CLOSED);
    process.stdout.write(`${escapeLine(mode)}\n`);
    return true;
  } catch (error) {
    printError(detailOf(error as Error));
    const { message, code } = error as NodeJS.ErrnoException;
    if (message === CLOSED || code === "ECONNRESET" || code === "EPIPE") printError(MAY_RUN);
    if (answer === "" && target.missingId !== undefined) printError(target.missingId);
    if (answer.includes("not currently serving"))
      printError(
        "the server is running, but it is not serving clients; for scripts, zkServer.sh's line for that follows",
      );
    else if (isSecure)
      printError(
        "the TLS settings are the -Dzookeeper.ssl.* properties in CLIENT_JVMFLAGS, or ssl.client.keyStore in zoo.cfg",
      );
    process.stdout.write("Error contacting service. It is probably not running.\n");
    return false;
  }
}

function targetAt(address: string): Target | undefined {
  try {
    if (address.includes("://")) throw new Error(`"${address}" is a URL; write the host:port of the client port`);
    const [server, ...others] = parseConnectString(address).servers;
    if (others.length > 0) throw new Error(`status asks one server at a time, such as ${server!}`);
    const [, host, port] = /^\[?(.*?)\]?:(\d+)$/.exec(server!)!;
    return { host: host!, port: Number(port), isSecure: /-Dzookeeper\.client\.secure=true\b/i.test(jvmFlags()) };
  } catch (error) {
    printError(isZooKeeperError(error) ? (error.detail ?? error.message) : (error as Error).message);
    return undefined;
  }
}

function jvmFlags(): string {
  return ["CLIENT_JVMFLAGS", "SERVER_JVMFLAGS", "JVMFLAGS"].map((name) => process.env[name] ?? "").join(" ");
}

/** Other errors in the file do not matter: a health check may lack the server's environment or permissions. */
function targetIn(file: string): Target | undefined {
  const findings = new Findings();
  const origin = { name: path.basename(file), file: path.resolve(file) };
  try {
    const text = readTextFile(file);
    let config = inspectConfig(text, origin, findings);
    if (
      config !== undefined &&
      !hasClientPort(config) &&
      findings.caught.some((error) => error instanceof UnlistedServerError)
    ) {
      const earlier = earlierConfigs(file, text)
        .map((each) => ({ ...each, config: inspectConfig(each.text, origin, new Findings()) }))
        .find((each) => each.config !== undefined && hasClientPort(each.config));
      printError(
        "the current list of members lacks this server, as it does until a reconfig adds it; " +
          (earlier
            ? `its port is taken from ${earlier.file}`
            : "name its client port as in: vivarium status HOST:PORT"),
      );
      config = earlier?.config;
    }
    const missingId = findings.caught.find((error) => error instanceof MissingServerIdError)?.message;
    if (config?.clientPort !== undefined)
      return { host: config.clientPortAddress ?? "localhost", port: config.clientPort, isSecure: false, missingId };
    if (config?.secureClientPort !== undefined) {
      const storesFrom = (config.tls!.clientAuth ?? "need") === "need" ? file : undefined;
      return {
        host: config.secureClientPortAddress ?? "localhost",
        port: config.secureClientPort,
        isSecure: true,
        storesFrom,
        missingId,
      };
    }
    findings.messages("error").forEach(printError);
  } catch (error) {
    if (!(error instanceof StartError)) throw error;
    printError(error.message);
  }
  return undefined;
}

function hasClientPort({ clientPort, secureClientPort }: ServeConfig): boolean {
  return (clientPort ?? secureClientPort) !== undefined;
}

async function printWaitReason(target: Target): Promise<void> {
  const answer = await ask(target, `srvr${ASK_WHY}`).catch(() => "");
  for (const [line, label] of answer.matchAll(/^(Waiting|Command|Name|Warning|Note): .*$/gm))
    process.stderr.write(`${escapeLine(line)}${label === "Command" || label === "Name" ? "" : "."}\n`);
}

async function ask({ host, port, isSecure, storesFrom }: Target, question: string): Promise<string> {
  const options = isSecure ? tlsOptions(storesFrom) : undefined;
  const socket = isSecure
    ? tls.connect({ ...options, host, port, servername: serverName(host) })
    : net.connect({ host, port });
  options?.[ON_SOCKET]?.(socket as tls.TLSSocket);
  const timer = setTimeout(() => socket.destroy(new Error(`no answer within ${TIMEOUT_MS} ms`)), TIMEOUT_MS);
  try {
    socket.setEncoding("utf8").write(question);
    let answer = "";
    for await (const text of socket) if ((answer += text as string).length > ANSWER_BYTES_MAX) break;
    return answer;
  } finally {
    clearTimeout(timer);
  }
}

/** From the variables that zkServer.sh passes to its client, in the same order. */
function tlsOptions(zooCfg: string | undefined): (tls.ConnectionOptions & SocketObserver) | undefined {
  const JVMFLAGS = `${jvmFlags()} -Dzookeeper.client.secure=true -Dzookeeper.sasl.client=false`;
  return readClientConfig(undefined, { JVMFLAGS }, zooCfg).tls;
}

function printError(message: string): void {
  process.stderr.write(`vivarium: ${escapeLine(message)}\n`);
}
