/** Asks one server for its status. */
import net from "node:net";
import tls from "node:tls";
import { ASK_WHY } from "../../core/protocol/words.ts";
import { ON_SOCKET } from "../../net/client/dialling.ts";
import type { SocketObserver } from "../../net/client/dialling.ts";
import { readClientConfig } from "../../net/config/client.ts";
import { detailOf } from "../../net/host/connection.ts";
import { serverName } from "../../net/tls/server-name.ts";
import { fieldOf, isNotServing, type Reply } from "./reply.ts";
import { jvmFlags, type Target } from "./targets.ts";

/** The timeout of Apache's FourLetterWordMain. */
const TIMEOUT_MS = 5000;
const ANSWER_BYTES_MAX = 64 * 1024;
const CLOSED = "the server closed the connection";
const MAY_RUN =
  "a running server also closes new connections if it has no file descriptor left, or is at maxClientCnxns or maxCnxns; " +
  "its log then says so";
const TLS_SETTINGS =
  "the TLS settings are the -Dzookeeper.ssl.* properties in CLIENT_JVMFLAGS, or ssl.client.keyStore in zoo.cfg";

/** Never rejects: a failure is part of the reply. */
export async function askStatus(target: Target): Promise<Reply> {
  let answer = "";
  let notices: string[] = [];
  try {
    answer = await ask(target, "srvr");
    const hasMode = fieldOf(answer, "Mode") !== undefined;
    // One of our servers may also serve while another waits beside it, or while it takes no writes.
    if (!hasMode || /vivarium/i.test(answer)) notices = await askWhy(target);
    if (!hasMode) throw new Error(answer.split("\n")[0] || CLOSED);
    return { answer, notices, hints: [] };
  } catch (error) {
    const { message, code } = error as NodeJS.ErrnoException;
    const hints: string[] = [];
    if (message === CLOSED || code === "ECONNRESET" || code === "EPIPE") hints.push(MAY_RUN);
    if (answer === "" && target.missingId !== undefined) hints.push(target.missingId);
    if (target.isSecure && !isNotServing(answer)) hints.push(TLS_SETTINGS);
    return { answer, notices, failure: detailOf(error as Error), hints };
  }
}

async function askWhy(target: Target): Promise<string[]> {
  const answer = await ask(target, `srvr${ASK_WHY}`).catch(() => "");
  return Array.from(answer.matchAll(/^(Waiting|Command|Name|Warning|Note): .*$/gm), ([line, label]) =>
    label === "Command" || label === "Name" ? line : `${line}.`,
  );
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
