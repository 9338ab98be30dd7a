/** The commands and server settings of a chaos run. Unlike the schedule, they are not saved with a failure. */
import { Findings } from "../../net/config/findings.ts";
import { inspectConfig } from "../../net/config/file.ts";
import { readTextFile } from "../../net/system/read-file.ts";
import { Refusal } from "./refusal.ts";
import type { Settings } from "./schedule.ts";

export interface Workload {
  /** The program and arguments of the command under test, which each client runs. */
  readonly command: readonly string[];
  /** Shell commands that run beside it, as further clients. */
  readonly with: readonly string[];
  /** A shell command that runs after the faults have healed. */
  readonly check?: string | undefined;
  /** The first of the clients' ports. */
  readonly port?: number | undefined;
  readonly set: readonly string[];
  readonly keep: readonly string[];
}

export const HOSTS_PLACEHOLDER = "@ZOOKEEPER_HOSTS@";

/** No fault loses power, so fsync would only cost time. All clients come from one address. */
const SERVER_LINES = ["forceSync=no", "maxClientCnxns=0", "extendedTypesEnabled=true", "admin.enableServer=false"];
const RESERVED: readonly (readonly [keys: RegExp, why: string])[] = [
  [/^(tickTime|m(in|ax)SessionTimeout)$/, "follows from --session-timeout"],
  [/^clientPort(Address)?$/, "is set by chaos; --port fixes the ports that clients connect to"],
  [/^(secureClientPort.*|(client\.)?portUnification|sslQuorum)$/, "needs TLS, which the proxy does not support"],
  [/^(reconfigEnabled|dynamicConfigFile)$/, "needs reconfiguration, which the proxy does not support"],
  [/^(data(Log)?Dir|preAllocSize|peerType|standaloneEnabled|(server|group|weight)\..*)$/, "is set by chaos"],
];

export function commandsOf(workload: Workload, { clients }: Settings): (readonly string[])[] {
  return [...Array<readonly string[]>(clients).fill(workload.command), ...workload.with.map(inShell)];
}

export function inShell(text: string): string[] {
  // The shell outlives SIGTERM until its command has exited, so that the command's exit code counts.
  return ["/bin/sh", "-c", `trap 'exit $?' TERM; ${text}`];
}

/** Throws a {@link Refusal} for a line that would break the run or have no effect. */
export function serverLines({ set }: Workload, { containerCheck }: Settings): string[] {
  for (const line of set) {
    const key = line.split("=", 1)[0]!;
    if (/[\p{Cc}]|\\$/u.test(line) || !/^[\w.-]+$/.test(key))
      throw new Refusal(`--set ${JSON.stringify(key)}: expected one line of the form key=value`);
    const [, why] = RESERVED.find(([keys]) => keys.test(key)) ?? [];
    if (why !== undefined) throw new Refusal(`--set ${key}: it ${why}`);
  }
  const containers = containerCheck === undefined ? [] : [`znode.container.checkIntervalMs=${containerCheck}`];
  return [...SERVER_LINES, ...containers, ...set];
}

/** A server would ignore a misspelt key. Throws a {@link Refusal}. */
export function checkServerConfig(file: string): void {
  const findings = new Findings();
  const env = { SERVER_JVMFLAGS: process.env["SERVER_JVMFLAGS"] };
  inspectConfig(readTextFile(file), { name: "zoo.cfg", file, env }, findings);
  const complaints = findings.messages("error", "strict");
  if (complaints.length > 0) throw new Refusal(complaints.join("\n").replace(/^zoo\.cfg(:\d+)?: /gm, "--set "));
}
