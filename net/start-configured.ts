/** Starts a server from its checked configuration: opens its directories and ports, and recovers its data. */
import type { Facts } from "../core/actor.ts";
import type { ServeConfig } from "./config/file.ts";
import { Findings } from "./config/findings.ts";
import { readServerId } from "./config/server-id.ts";
import { closeToOthers } from "./directories/close-to-others.ts";
import { openDirectories } from "./directories/data-directory.ts";
import { checkMounts } from "./config/missing-mounts.ts";
import { logMissingData } from "./directories/no-data.ts";
import { volumeWarnings } from "./directories/volume-size.ts";
import type { Halt } from "./host/host.ts";
import { openEndpoints } from "./http/endpoints.ts";
import { release } from "./monitoring/description.ts";
import type { NewPeer } from "./server/instance.ts";
import { Instance } from "./server/instance.ts";
import { logBinding, portsOf } from "./server/listeners.ts";

/** A server that runs. */
export interface RunningServer {
  /** The bound client port, or undefined if there is none. A reconfiguration may change it. */
  readonly clientPort: number | undefined;
  /** The bound TLS client port, if any. */
  readonly secureClientPort: number | undefined;
  /** The bound port of the admin server, if any. */
  readonly adminPort?: number | undefined;
  /** The bound port of the metrics endpoint, if any. Of two ports, it is the one for plain HTTP. */
  readonly metricsPort?: number | undefined;
  /** Resolves when the server has ended, for any reason, and its directories are unlocked. Never rejects. */
  readonly halted: Promise<Halt>;
  /** Stops it gracefully: acknowledged writes are durable, and pending replies are sent. */
  stop(): Promise<Halt>;
  /** Ends it at once, as SIGKILL would. */
  kill(): Promise<Halt>;
}

/**
 * `newPeer` lets `vivarium chaos` run a member with weaker guarantees. It is no part of the configuration,
 * and the package does not export this function, so that nothing can turn it on in a deployed server.
 */
export async function startConfigured(serve: ServeConfig, facts: Facts, newPeer?: NewPeer): Promise<RunningServer> {
  logIdentity(serve, facts);
  for (const note of serve.notes) facts.log("info", note);
  for (const warning of serve.warnings) facts.log("warn", warning);
  // Before the audit log, which may be on the same disk.
  checkMounts(serve);
  const ports = await portsOf(serve, facts.log.bind(facts));
  const audit =
    serve.audit &&
    new (await import("./monitoring/audit-log.ts")).AuditLog(serve.audit.directory, serve.where("audit.enable"), facts);
  const directories = openDirectories(serve);
  const serverId = (serve.ensemble === undefined ? directories.serverId : undefined) ?? serve.server.serverId;
  const instance = new Instance({ ...serve, server: { ...serve.server, serverId, audit } }, ports, facts);
  try {
    for (const warning of [...directories.warnings, ...(await volumeWarnings(serve))]) facts.log("warn", warning);
    logMissingData(serve, facts);
    closeToOthers(serve, facts);
    await instance.start(directories.files, newPeer);
  } catch (error) {
    audit?.serverEvent("serverStart", "failure");
    directories.release();
    throw error;
  }
  audit?.serverEvent("serverStart", "success");
  const endpoints = await openEndpoints(instance);
  for (const listener of instance.host.listeners) logBinding(instance.host, listener, facts);
  const halted = instance.host.halted.then(async (halt) => {
    for (const endpoint of Object.values(endpoints)) endpoint.close();
    audit?.serverEvent("serverStop", "invoked");
    await directories.releaseLater();
    return halt;
  });
  return {
    get clientPort() {
      return instance.host.portOf("client");
    },
    get secureClientPort() {
      return instance.host.portOf("secureClient");
    },
    get adminPort() {
      return endpoints.admin?.port;
    },
    get metricsPort() {
      return (endpoints.metrics ?? endpoints.secureMetrics)?.port;
    },
    halted,
    stop() {
      instance.host.requestStop();
      return halted;
    },
    kill() {
      void instance.host.kill();
      return halted;
    },
  };
}

/** Comes before any step that can fail, so that the log of a failed start has it too. */
function logIdentity({ ensemble, server, dataDir }: ServeConfig, facts: Facts): void {
  // A standalone server needs no myid, and an unusable one is reported when the directories are opened.
  const serverId = ensemble === undefined ? new Findings().attempt(() => readServerId(dataDir)) : server.serverId;
  facts.log("info", "starting", { release: release(), ...(serverId !== undefined && { serverId }) });
}
