/** Real servers in this process, on loopback, configured through files as an operator would. Cleans up after each test. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import https from "node:https";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import { text } from "node:stream/consumers";
import { onTestFinished, vi } from "vitest";
import { modeOf } from "../../real/servers/four-letter-word.ts";
import { NO_FACTS } from "../../core/actor.ts";
import { connect } from "../../net/client/client.ts";
import type { ConnectOptions } from "../../net/client/client.ts";
import { readConfigFile } from "../../net/config/file.ts";
import type { ReadOptions } from "../../net/config/file.ts";
import { startServer } from "../../net/server.ts";
import type { RunningServer } from "../../net/server.ts";
import { freePort } from "../../real/servers/free-port.ts";
import { COMMAND } from "../support/project.ts";

/** With slashes, since a backslash in zoo.cfg is an escape. */
export const certificate = (name: string): string =>
  path.join(import.meta.dirname, "certificates", name).replaceAll("\\", "/");
export const eventually = <T>(check: () => T | Promise<T>): Promise<T> =>
  vi.waitFor(check, { timeout: 60_000, interval: 50 });

export const ADMIN: string[] = ["admin.serverPort=0", "admin.serverAddress=127.0.0.1"];
/** A quorum of empty voters starts an ensemble without the rest. */
export const NO_WAIT = "emptyStartNeedsAllVoters=false";
export const PROMETHEUS: string[] = [
  "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
  "metricsProvider.httpHost=127.0.0.1",
  "metricsProvider.httpPort=0",
];

export class Site {
  /** The name needs quoting in a shell. */
  readonly root: string = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium it's-"));
  readonly file: string = this.path("zoo.cfg");
  log = "";
  server!: RunningServer;

  constructor(...lines: string[]) {
    onTestFinished(() => fs.rmSync(this.root, { recursive: true }));
    this.add(
      "tickTime=2000",
      "initLimit=10",
      "syncLimit=5",
      "dataDir=./data",
      "clientPort=0",
      "clientPortAddress=127.0.0.1",
      "4lw.commands.whitelist=*",
      ...lines,
    );
  }

  path(name: string): string {
    return path.join(this.root, name);
  }
  write(name: string, content: string | Uint8Array): string {
    fs.mkdirSync(path.dirname(this.path(name)), { recursive: true });
    fs.writeFileSync(this.path(name), content);
    return this.path(name);
  }
  /** Values that begin with `./` are relative to the site. Windows' paths are written with slashes. */
  add(...lines: string[]): this {
    fs.appendFileSync(
      this.file,
      lines.map((line) => `${line.replace("=./", `=${this.root}/`).replaceAll(path.sep, "/")}\n`).join(""),
    );
    return this;
  }
  withId(id: number): this {
    this.write("data/myid", String(id));
    return this;
  }
  /** For a member whose own line decides its client ports. */
  withoutClientPort(): this {
    this.write("zoo.cfg", fs.readFileSync(this.file, "utf8").replaceAll(/^clientPort.*\n/gm, ""));
    return this;
  }

  async start(options?: ReadOptions): Promise<this> {
    const log = (level: string, message: string, fields?: unknown) =>
      void (this.log += `${level} ${message} ${JSON.stringify(fields) ?? ""}\n`);
    const server = await startServer(readConfigFile(this.file, options), { facts: { ...NO_FACTS, log } });
    onTestFinished(async () => void (await server.kill()));
    this.server = server;
    return this;
  }
  async connect(options?: ConnectOptions): ReturnType<typeof connect> {
    const zk = await connect(
      `127.0.0.1:${options?.tls ? this.server.secureClientPort : this.server.clientPort}`,
      options,
    );
    onTestFinished(() => zk.close());
    return zk;
  }
  http(command: string, init?: RequestInit): Promise<Response> {
    return fetch(`http://127.0.0.1:${this.server.adminPort}/commands/${command}`, init);
  }
  /** The HTTP status of a snapshot for a caller with this certificate, or "refused". */
  snapshotAs(identity: https.RequestOptions): Promise<unknown> {
    const url = `https://127.0.0.1:${this.server.adminPort}/commands/snapshot`;
    return new Promise((resolve) => {
      https
        .get(url, { ...identity, headers: { authorization: "x509" } }, (response) =>
          response.resume().on("end", () => resolve(response.statusCode)),
        )
        .on("error", () => resolve("refused"));
    });
  }
  word(word: string): Promise<string> {
    return text(net.connect(this.server.clientPort!, "127.0.0.1").end(word));
  }
}

/** Starts the site's server as a process of its own, which can be paused. Adds `child` and `end(signal)` to the site. */
export async function serveApart(site: Site): Promise<void> {
  site.server ??= { clientPort: await freePort() };
  site.add(`clientPort=${site.server.clientPort}`);
  const child = spawn(process.execPath, [COMMAND, "serve", site.file]);
  const exited = once(child, "exit");
  for (const output of [child.stdout, child.stderr]) output.on("data", (chunk) => (site.log += chunk));
  const end = (signal) => (child.kill(signal), exited);
  onTestFinished(() => end("SIGKILL"));
  Object.assign(site, { child, end });
}

/** Three members, not yet started. */
export async function threeSites(lines: string[] = [], { ids = [1, 2, 3], addresses = 1 } = {}): Promise<Site[]> {
  const members: string[] = [];
  for (const id of ids) {
    const own: string[] = [];
    while (own.length < addresses) own.push(`127.0.0.1:${await freePort()}:${await freePort()}`);
    members.push(`server.${id}=${own.join("|")}`);
  }
  return ids.map((id) => new Site(...members, ...lines).withId(id));
}

/** Three members that serve, the leader first. */
export async function startThree(...lines: string[]): Promise<Site[]> {
  return startAll(await threeSites(lines));
}

/** Starts them together, waits until all serve, and returns them with the leader first. */
export async function startAll(sites: Iterable<Site>): Promise<Site[]> {
  return leaderFirst(await Promise.all([...sites].map((site) => site.start())));
}

/** Waits until all serve, and returns them with the leader first. */
export function leaderFirst(sites: readonly Site[]): Promise<Site[]> {
  return eventually(async () => {
    const modes = await Promise.all(sites.map(async (site) => modeOf(await site.word("srvr"))));
    const leader = sites[modes.indexOf("leader")];
    if (leader === undefined || modes.includes(undefined))
      throw new Error(sites.map(({ log }) => log.slice(-2000)).join("\n"));
    return [leader, ...sites.filter((site) => site !== leader)];
  });
}

const DIGEST = "org.apache.zookeeper.server.auth.DigestLoginModule required";
export const SASL_PROVIDER = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider";
export const QUORUM_SASL: string[] = ["enableSasl", "learnerRequireSasl", "serverRequireSasl"].map(
  (key) => `quorum.auth.${key}=true`,
);
export const JAAS: string = `// For clients
Server { ${DIGEST} user_bob="hunter2é" user_admin=hunter3; };
Client { ${DIGEST} username="bob" password="hunter2é"; };
/* Between servers */
QuorumServer { ${DIGEST} user_zk="hunter4"; };
QuorumLearner { ${DIGEST} username="zk" password="hunter4"; };
`;

/** Runs `vivarium shell` on `script`. */
export function shell(server: string, script: string, env: Record<string, string> = {}): Promise<string> {
  return new Promise((resolve) => {
    execFile(
      process.execPath,
      [COMMAND, "shell", "-server", server],
      { env: { ...process.env, ...env } },
      (_, out, err) => resolve(out + err),
    ).stdin!.end(script);
  });
}
