/** The servers that the arguments of `vivarium status` name. */
import { existsSync, statSync } from "node:fs";
import path from "node:path";
import { escapeLine } from "../../core/base/printable.ts";
import { isZooKeeperError } from "../../core/client/errors.ts";
import { parseConnectString, warnOfMistakenChroot } from "../../core/client/hosts.ts";
import { earlierConfigs } from "../../net/config/earlier.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import { inspectConfig } from "../../net/config/file.ts";
import { Findings } from "../../net/config/findings.ts";
import { MissingServerIdError, UnlistedServerError } from "../../net/config/server-id.ts";
import { readTextFile } from "../../net/system/read-file.ts";
import { StartError } from "../../net/system/start-error.ts";

/** Has a port, or is a URL. A Windows path has no digit after its colon. */
const ADDRESS = /^[^/\\]*:(\d|\/\/)/;
/** Hosts without ports. */
const LIST = /^[^/\\]*,/;
const HOST = /^[^/\\]+$/;

export interface Target {
  readonly host: string;
  readonly port: number;
  readonly isSecure: boolean;
  /** Its zoo.cfg, if the server asks for a certificate. */
  readonly storesFrom?: string | undefined;
  /** The error with which the server would not start, if its `myid` is missing. */
  readonly missingId?: string | undefined;
}

/** A host without a port counts only beside others. Alone, it is the name of a file that is missing. */
export function isAddress(argument: string, isAlone: boolean): boolean {
  // The members of a local ensemble often have directories with the names of their hosts.
  if (existsSync(argument) && (isAlone || !statSync(argument).isDirectory())) return false;
  if (ADDRESS.test(argument)) return true;
  return !argument.endsWith(".cfg") && (LIST.test(argument) || (!isAlone && HOST.test(argument)));
}

export function addressOf({ host, port }: Target): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** The servers of a connect string. Prints the error if it is invalid. */
export function targetsAt(text: string): Target[] | undefined {
  try {
    if (text.includes("://")) throw new Error(`"${text}" is a URL; write the host:port of the client port`);
    const parsed = parseConnectString(text);
    // The servers after a chroot would be left out silently.
    if (/[,;]|\s\S+:\d/.test(parsed.chroot)) warnOfMistakenChroot(parsed);
    const isSecure = /-Dzookeeper\.client\.secure=true\b/i.test(jvmFlags());
    return parsed.servers.map((server) => {
      const [, host, port] = /^\[?(.*?)\]?:(\d+)$/s.exec(server)!;
      if (port === "0") throw new Error(`"${host!}" is an SRV record; write the host:port of each member`);
      return { host: host!, port: Number(port), isSecure };
    });
  } catch (error) {
    printError(isZooKeeperError(error) ? (error.detail ?? error.message) : (error as Error).message);
    return undefined;
  }
}

export function jvmFlags(): string {
  return ["CLIENT_JVMFLAGS", "SERVER_JVMFLAGS", "JVMFLAGS"].map((name) => process.env[name] ?? "").join(" ");
}

/** Other errors in the file do not matter: a health check may lack the server's environment or permissions. */
export function targetIn(file: string): Target | undefined {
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

export function printError(message: string): void {
  process.stderr.write(`vivarium: ${escapeLine(message)}\n`);
}
