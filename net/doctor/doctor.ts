/** `vivarium doctor`: checks a configuration with its data directory, key stores, ports and members. Writes nothing. */
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { cite } from "../../core/base/manual.ts";
import { auditFileIn, openAuditFile } from "../monitoring/audit-log.ts";
import { inspectConfig } from "../config/file.ts";
import type { ServeConfig, Variables } from "../config/file.ts";
import { Findings } from "../config/findings.ts";
import type { Finding } from "../config/findings.ts";
import { readTextFile } from "../system/read-file.ts";
import type { Environment } from "../config/system-properties.ts";
import {
  checkSeedFinished,
  checkServerId,
  dataFiles,
  flockWarnings,
  prepareDirectory,
} from "../directories/data-directory.ts";
import { mountProblems } from "../config/missing-mounts.ts";
import { hasNoDataFiles, initializeWarnings } from "../directories/no-data.ts";
import { isWritableDirectory } from "../system/directories.ts";
import { probeFlock } from "../system/flock.ts";
import { bindAddress, hostToListenOn } from "../host/bind-address.ts";
import type { Listener } from "../host/tcp.ts";
import { describeBindError, listenersOf } from "../server/listeners.ts";
import { SHARED_PORT, startsWithSharedPort } from "../server/shared-quorum-port.ts";
import { freeSpaceFindings, volumeWarnings } from "../directories/volume-size.ts";
import { storesOf } from "../tls/settings.ts";
import { checkTls } from "./certificates.ts";
import { dryRunRecovery } from "./dry-run.ts";
import { checkMemberLists } from "./member-lists.ts";
import { readServerId } from "../config/server-id.ts";
import { whyVolatile } from "./volatile.ts";

export interface Diagnosis {
  /** No finding has the severity `error` (the server would not start) or `strict` (a setting would be ignored). */
  readonly ok: boolean;
  readonly findings: readonly (Finding & { readonly check: string })[];
}

type ServerKind = "member" | "standalone" | "unknown";

const PROBE_MS = 2000;
const TRUST_NOT_NEEDED =
  "this server has a snapshot, so remove the setting from its configuration. With it, a start may not notice that the snapshots are lost";

export async function diagnose(file: string, env: Environment, variables?: Variables): Promise<Diagnosis> {
  const checks = {
    configuration: new Findings(),
    data: new Findings(),
    tls: new Findings(),
    ports: new Findings(),
    members: new Findings(),
  };
  const origin = { name: path.basename(file), file: path.resolve(file), env, variables };
  const config = checks.configuration.attempt(() => inspectConfig(readTextFile(file), origin, checks.configuration));
  if (config !== undefined) {
    await checkData(config, kindOf(config, checks.configuration), checks.data);
    checkAuditLog(config, checks.configuration);
    checkBackupUser(config, checks.configuration);
    await checkTls(config, checks.tls);
    await checkPorts(config, checks.ports);
    await checkMemberLists(config, checks.members);
  }
  const findings = Object.entries(checks).flatMap(([check, { all }]) => all.map((finding) => ({ check, ...finding })));
  return { ok: findings.every(({ severity }) => severity === "warning" || severity === "note"), findings };
}

/** After an error in the members or in `myid`, a member's configuration has no ensemble. */
function kindOf({ ensemble }: ServeConfig, { caught }: Findings): ServerKind {
  if (ensemble !== undefined) return "member";
  return caught.length === 0 ? "standalone" : "unknown";
}

async function checkData(config: ServeConfig, kind: ServerKind, findings: Findings): Promise<void> {
  const unmounted = mountProblems(config);
  for (const problem of unmounted) findings.add("error", problem);
  // Any other finding would be about the wrong disk.
  if (unmounted.length > 0) return;
  const [snapshots, logs] = [path.join(config.dataDir, "version-2"), path.join(config.dataLogDir, "version-2")];
  for (const key of snapshots === logs ? (["dataDir"] as const) : (["dataLogDir", "dataDir"] as const)) {
    const [directory, where] = [path.join(config[key], "version-2"), config.where(key)];
    const willCreate = config.createDirectories && !fs.existsSync(directory);
    if (willCreate)
      findings.add(
        "warning",
        `${where}: ${directory} does not exist; if this server had data, first check that the volume is mounted`,
      );
    else findings.attempt(() => prepareDirectory(config[key], where, false));
    // The lock file goes beside version-2.
    checkCreatableIn(config[key], where, findings);
    for (const warning of flockWarnings(where, probeFlock(config[key]))) findings.add("warning", warning);
    const risk = whyVolatile(config[key]);
    if (risk !== undefined) findings.add("warning", `${where}: ${risk}`);
  }
  findings.attempt(() => checkSeedFinished(config));
  findings.attempt(() => checkServerId(readServerId(config.dataDir), config));
  for (const warning of await volumeWarnings(config)) findings.add("warning", warning);
  const isUsable = findings.messages("error").length === 0;
  for (const { severity, message } of await freeSpaceFindings(config)) findings.add(severity, message);
  if (!isUsable) return;
  // The advice for a standalone server without data would mislead a member.
  if (kind === "unknown" && hasNoDataFiles(config)) return;
  for (const warning of initializeWarnings(config)) findings.add("warning", warning);
  if (dataFiles(snapshots, "snapshot").length > 0 && dataFiles(logs, "log").length === 0) {
    findings.add(
      "warning",
      `${config.where("dataLogDir")}: ${logs} holds no log; first check that the volume is mounted. If the logs are elsewhere, writes since the last snapshot would be missing`,
    );
  }
  // A recovery that succeeds without the setting shows that one of the snapshots loads.
  if (config.server.snapshotTrustEmpty && dataFiles(snapshots, "snapshot").length > 0 && startsWithoutTrust(config))
    findings.add("warning", `${config.where("snapshot.trust.empty")}: ${TRUST_NOT_NEEDED}`);
  dryRunRecovery(config, findings);
}

function startsWithoutTrust(config: ServeConfig): boolean {
  const findings = new Findings();
  dryRunRecovery({ ...config, server: { ...config.server, snapshotTrustEmpty: false } }, findings);
  return findings.messages("error").length === 0;
}

/** The start would create a file in `directory`, which the doctor must not try. */
function checkCreatableIn(directory: string, where: string, findings: Findings): void {
  let existing = directory;
  // On Windows the root itself may be missing.
  while (!fs.existsSync(existing) && existing !== path.dirname(existing)) existing = path.dirname(existing);
  if (!isWritableDirectory(existing))
    findings.add("error", `${where}: ${existing} is not a directory that this user can write to`);
}

function checkAuditLog({ audit, where }: ServeConfig, findings: Findings): void {
  if (audit?.directory === undefined) return;
  const file = auditFileIn(audit.directory);
  if (!fs.existsSync(file)) checkCreatableIn(path.dirname(file), where("audit.enable"), findings);
  // The reader of a named pipe would take the close for the end of its input.
  else if (!fs.statSync(file).isFIFO()) findings.attempt(() => openAuditFile(file, where("audit.enable")));
}

/** One client's private node is enough to refuse a backup to everyone else. SASL has no login over HTTP. */
function checkBackupUser({ admin, server: { auth, skipAcl }, where }: ServeConfig, findings: Findings): void {
  const commands = (["snapshot", "restore"] as const).filter((name) => admin?.[name]);
  if (commands.length === 0 || skipAcl || (auth.digestEnabled && auth.superDigest !== undefined)) return;
  const clientTls = admin?.needClientAuth ? admin.tls?.adminPort?.clientTls : undefined;
  if (auth.x509SuperUser !== undefined && clientTls?.[storesOf(clientTls, "server").trusted] !== undefined) return;
  findings.add(
    "warning",
    `${where(`admin.${commands[0]}.enabled`)}: no super user can log in to the AdminServer, so ${commands.join(" and ")} ` +
      "will be refused once the ACL of any node denies the caller; define one with " +
      `DigestAuthenticationProvider.superDigest or a certificate, and use it for backups; see ${cite("backupAccess")}`,
  );
}

async function checkPorts(config: ServeConfig, findings: Findings): Promise<void> {
  const { admin, metrics, preferIPv6, preferIPv4Stack } = config;
  for (const [key, host, tcpPort] of [
    ["admin.serverPort", admin?.host, admin?.tcpPort],
    ["metricsProvider.httpPort", metrics?.host, metrics?.tcpPort],
    ["metricsProvider.httpsPort", metrics?.host, metrics?.https?.tcpPort],
  ] as const) {
    const error = tcpPort === undefined ? undefined : await tryBind({ host, tcpPort, preferIPv6, preferIPv4Stack });
    if (error !== undefined) findings.add("warning", `${config.where(key)}: ${error.message}`);
  }
  if (config.admin === undefined && !config.properties.some(({ key }) => key.endsWith("admin.enableServer"))) {
    findings.add(
      "warning",
      `${config.where("admin.enableServer")}: is not set, so there is no AdminServer; Apache ZooKeeper starts one by default before 3.10`,
    );
  }
  const listeners = listenersOf(config);
  const client = listeners.find(({ port }) => port === "client");
  // Before a migration, the server that is to be replaced still has the ports. One with only a TLS port cannot be asked.
  const replacing =
    client === undefined || ((await tryBind(client))?.code === "EADDRINUSE" && (await answersSrvr(client)));
  const isShared = await startsWithSharedPort(config);
  if (isShared) findings.add("note", `${config.where(config.ensemble!.key)}: ${SHARED_PORT}`);
  for (const listener of listeners) {
    const error = await tryBind(listener);
    if (error === undefined || (isShared && listener.port === "quorum" && error.code === "EADDRINUSE")) continue;
    const retried = error.syscall === "getaddrinfo" && config.ensemble !== undefined;
    const expected = error.code === "EADDRINUSE" && replacing;
    const advice = expected ? "that is expected if the server to be replaced still runs" : undefined;
    findings.add(expected || retried ? "warning" : "error", describeBindError(config, listener, error, advice));
  }
}

async function tryBind({
  host,
  tcpPort,
  preferIPv6,
  preferIPv4Stack,
}: Omit<Listener, "port">): Promise<NodeJS.ErrnoException | undefined> {
  const server = net.createServer((socket) => socket.destroy());
  try {
    const address = hostToListenOn(await bindAddress(host, preferIPv6), preferIPv4Stack);
    await once(server.listen({ host: address, port: tcpPort }), "listening");
    await once(server.close(), "close");
    return undefined;
  } catch (error) {
    return error as Error;
  }
}

function answersSrvr({ host = "127.0.0.1", tcpPort }: Listener): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = net.connect({ host, port: tcpPort, signal: AbortSignal.timeout(PROBE_MS) }, () =>
      socket.write("srvr"),
    );
    socket.on("error", () => {}).on("close", () => resolve(false));
    socket.once("data", (bytes) => {
      resolve(/zookeeper/i.test(bytes.toString()));
      socket.destroy();
    });
  });
}
