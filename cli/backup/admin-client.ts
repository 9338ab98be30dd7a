/** Requests to an AdminServer, ours or Apache's: its address, TLS and credentials. */
import fs from "node:fs";
import http from "node:http";
import https from "node:https";
import type tls from "node:tls";
import { cite } from "../../core/base/manual.ts";
import { printable } from "../../core/base/printable.ts";
import type { SocketObserver } from "../../net/client/dialling.ts";
import { ON_SOCKET } from "../../net/client/dialling.ts";
import { readClientConfig } from "../../net/config/client.ts";
import { readConfigFile } from "../../net/config/file.ts";
import { readTextFile, readValueFile } from "../../net/system/read-file.ts";
import { splitAddress } from "../../net/host/tcp.ts";
import { tlsContext } from "../../net/tls/context.ts";
import { refuse } from "../data/arguments.ts";
import { readTime } from "../options/time.ts";

export interface AdminOptions {
  readonly authFile?: string;
  readonly clientConfiguration?: string;
  readonly timeout: string;
}

export interface Admin {
  /** Of the commands, without a slash at the end. */
  readonly url: string;
  /** The caller ends the request. It fails if the server is silent for longer than the timeout. */
  request(command: string, options?: { method?: string; headers?: http.OutgoingHttpHeaders }): http.ClientRequest;
}

export interface Reply {
  readonly status: number;
  /** Undefined if the body is not the JSON of an AdminServer, such as the error page of a proxy. */
  readonly fields: Readonly<Record<string, unknown>> | undefined;
}

type TlsOptions = tls.ConnectionOptions & SocketObserver;

const REPLY_BYTES_MAX = 1024 * 1024;
const TIMEOUT_SECONDS_MAX = 86_400;
const SERVER_FORMS = "write the AdminServer's HOST:PORT, a URL such as https://HOST:PORT, or the server's zoo.cfg";
const ACCESS = `give USER:PASSWORD in VIVARIUM_AUTH or with --auth-file; see ${cite("backupAccess")}`;
/** Apache's replies have a status and no text. */
const HINTS: Readonly<Record<number, string>> = {
  401: `${ACCESS}. A certificate counts only if the server's ssl.trustStore trusts it`,
  403: ACCESS,
  404: "if admin.commandURL is set, add that path to the URL",
  429: "try again later; admin.rateLimiterIntervalInMS is the least time between two requests",
};

export function adminOf(server: string, options: AdminOptions): Admin {
  const seconds = readTime(options.timeout, "s");
  if (Number.isNaN(seconds) || seconds < 1 || seconds > TIMEOUT_SECONDS_MAX)
    refuse(
      `--timeout ${options.timeout}: expected a number of seconds from 1 to ${TIMEOUT_SECONDS_MAX}, or a time such as 5min`,
    );
  const isFile = fs.statSync(server, { throwIfNoEntry: false })?.isFile() === true;
  const { url, stores } = isFile ? addressIn(server) : { url: urlOf(server), stores: undefined };
  const isSecure = url.startsWith("https:");
  if (!isSecure && options.clientConfiguration !== undefined)
    refuse(`--client-configuration has TLS settings, but ${url} is plain HTTP; write https://HOST:PORT`);
  const secure = isSecure ? tlsOf(options.clientConfiguration, stores) : undefined;
  const authorization = digestOf(options.authFile) ?? (secure?.hasCertificate ? "x509" : "ip");
  return {
    url,
    request(command, { method = "GET", headers } = {}) {
      const request = (isSecure ? https : http).request(`${url}/${command}`, {
        ...secure?.options,
        method,
        headers: { ...headers, authorization },
        agent: false,
        timeout: seconds * 1000,
      });
      request.on("socket", (socket) => secure?.options[ON_SOCKET]?.(socket as tls.TLSSocket));
      request.on("timeout", () => request.destroy(new Error(`no answer for ${seconds} s (--timeout)`)));
      return request;
    },
  };
}

export function responseTo(request: http.ClientRequest): Promise<http.IncomingMessage> {
  return new Promise((resolve, reject) => request.on("response", resolve).on("error", reject));
}

export async function readReply(response: http.IncomingMessage): Promise<Reply> {
  let text = "";
  for await (const part of response.setEncoding("utf8")) if ((text += part as string).length > REPLY_BYTES_MAX) break;
  const status = response.statusCode!;
  try {
    const fields = JSON.parse(text) as Reply["fields"];
    return { status, fields: fields!["command"] === undefined ? undefined : fields };
  } catch {
    return { status, fields: undefined };
  }
}

export function describeReply({ status, fields }: Reply): string {
  const error = fields?.["error"];
  const cause =
    typeof error === "string"
      ? printable(error.slice(0, 1000))
      : status === 200
        ? "not the reply of an AdminServer"
        : undefined;
  const hint = cause?.startsWith("Unknown command") ? "Apache has this command from 3.9 on" : HINTS[status];
  return `HTTP ${status}: ${[cause ?? http.STATUS_CODES[status], hint].filter(Boolean).join("; ")}`;
}

/** For an error of the connection. */
export function describeFailure(error: unknown): string {
  const { code = "", message } = error as NodeJS.ErrnoException;
  const cause = message || code;
  if (code === "ECONNREFUSED") return `${cause}; check that the server runs, and has admin.serverPort set`;
  if (/CERT|SIGNATURE|ERR_SSL|ERR_TLS|EPROTO/.test(code))
    return `${cause.trim()}; check the scheme of the URL, and the stores in --client-configuration`;
  if (code === "ECONNRESET" || code.startsWith("HPE_"))
    return `${cause}; the server has stopped, needs https:// or a certificate, or this is not its admin.serverPort`;
  return cause;
}

function urlOf(server: string): string {
  // The text is not repeated, since it may hold a password.
  if (server.includes("@")) refuse(`the server's address must not hold credentials; ${ACCESS}`);
  const text = server.includes("://") ? server : /^[^/]+:\d+(\/|$)/.test(server) ? `http://${server}` : "";
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol) || url.search !== "" || url.hash !== "")
    refuse(`${server} is neither a file nor an address; ${SERVER_FORMS}`);
  return `${url.origin}${url.pathname.replace(/\/(snapshot|restore)?$/, "") || "/commands"}`;
}

/** The port of a zoo.cfg uses the `ssl.quorum` stores, and so does this client. */
function addressIn(file: string): { url: string; stores: (() => TlsOptions) | undefined } {
  const { admin, ensemble, where } = readConfigFile(file, { env: process.env });
  if (admin === undefined || admin.tcpPort === 0)
    refuse(`${file} names no port of an AdminServer; set admin.serverPort, or write the AdminServer's HOST:PORT`);
  const { tls: settings } = admin;
  const isSecure = settings !== undefined;
  // A certificate has the member's name.
  const own = isSecure && ensemble !== undefined ? splitAddress(ensemble.quorumAddresses[0]!).host : "localhost";
  const host = [admin.host, own].find((name) => name !== undefined && !/^(0\.0\.0\.0|\[?::\]?)$/.test(name));
  const name = host?.includes(":") && !host.startsWith("[") ? `[${host}]` : (host ?? "localhost");
  return {
    url: `${isSecure ? "https" : "http"}://${name}:${admin.tcpPort}${admin.commandUrl}`,
    stores:
      settings &&
      (() => ({
        ...tlsContext(settings, { prefix: "ssl.quorum.", where }, "client"),
        ...(settings.hostnameVerification === false && { checkServerIdentity: () => undefined }),
      })),
  };
}

function tlsOf(
  file: string | undefined,
  stores: (() => TlsOptions) | undefined,
): { options: TlsOptions; hasCertificate: boolean } {
  const flags = `${process.env["CLIENT_JVMFLAGS"] ?? ""} ${process.env["JVMFLAGS"] ?? ""}`;
  const given = `${flags}\n${file === undefined ? "" : readTextFile(file)}`;
  if (stores !== undefined && file === undefined && !/\bssl\.(key|trust)Store\.location/.test(given))
    // The member's certificate is for the handshake. It is not the caller's identity.
    return { options: stores(), hasCertificate: false };
  const JVMFLAGS = `${flags} -Dzookeeper.client.secure=true -Dzookeeper.sasl.client=false`;
  const options =
    readClientConfig(file, { JVMFLAGS }).tls ?? refuse(`${file} sets client.secure=false, but the address is https`);
  return { options, hasCertificate: /^[^#\n]*\bssl\.(client\.)?keyStore\.location/m.test(given) };
}

/** No message repeats the text. */
function digestOf(file: string | undefined): string | undefined {
  const text = file === undefined ? process.env["VIVARIUM_AUTH"] : readValueFile(file).replace(/\r?\n$/, "");
  if (text === undefined) return undefined;
  // The server splits the header at spaces.
  if (!/^[^:\p{Cc} ]+:[^\p{Cc} ]*$/u.test(text) || text.length > 1024)
    refuse(`${file ?? "VIVARIUM_AUTH"}: expected one line USER:PASSWORD of at most 1024 characters, without spaces`);
  return `digest ${Buffer.from(text).toString("latin1")}`;
}
