/** Does for a StatefulSet's pods what the kubelet and the cluster's DNS do: addresses, names, volumes and probes. */
import { chmodSync, chownSync, existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Process, temporaryDirectory } from "../../interop/support/processes.ts";
import { until } from "../../support/until.ts";
import { BRIDGE_ADDRESS, Host } from "../network/hosts.ts";
import { type Probe, runArguments, type StatefulSet } from "./manifest.ts";
import type { Podman } from "./podman.ts";

const DOMAINS = ["default.svc.cluster.local", "svc.cluster.local", "cluster.local"];
const RESOLVER = [`--dns=${BRIDGE_ADDRESS}`, "--dns-option=ndots:5", ...DOMAINS.map((each) => `--dns-search=${each}`)];
/** The default of terminationGracePeriodSeconds. */
const GRACE_SECONDS = 30;

/** Starts a DNS server for the hosts files in the returned directory. It knows no other name, and forwards nothing. */
export function startDns(): string {
  const directory = temporaryDirectory("dns");
  const options = ["--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--address=/#/"];
  const server = new Process("dnsmasq", [...options, `--hostsdir=${directory}`]);
  void server.ended.then(() => console.error(server.output));
  return directory;
}

export class Pod {
  readonly name: string;
  readonly dnsName: string;
  readonly #set: StatefulSet;
  readonly #podman: Podman;
  readonly #records: string;
  readonly #volumes = temporaryDirectory("volumes");
  readonly #containers: Process[] = [];
  #host: Host | undefined;

  constructor(set: StatefulSet, ordinal: number, podman: Podman, records: string) {
    this.name = `${set.name}-${ordinal}`;
    this.dnsName = `${this.name}.${set.serviceName}.${DOMAINS[0]}`;
    this.#set = set;
    this.#podman = podman;
    this.#records = records;
  }

  get address(): string {
    return this.#host!.address;
  }

  /** The output of all its containers. */
  get log(): string {
    return this.#containers.map(({ output }) => output).join("--- restarted\n");
  }

  port(name: string): number {
    return this.#set.container.ports.find((port) => port.name === name)!.containerPort;
  }

  /** The pod gets a new address. DNS lags: until the server has started, its name has the old address, or none. */
  async create(): Promise<void> {
    this.#host = await Host.create();
    for (const { name } of this.#set.container.volumeMounts) this.#provision(join(this.#volumes, name));
    await this.startContainer();
    writeFileSync(join(this.#records, this.name), `${this.address} ${this.dnsName}\n`);
  }

  /** As a new ext4 volume is: owned by root, with lost+found, and open to the fsGroup. */
  #provision(directory: string): void {
    if (existsSync(directory)) return;
    const { fsGroup } = this.#set.security;
    mkdirSync(join(directory, "lost+found"), { recursive: true, mode: 0o755 });
    if (fsGroup === undefined) return;
    chownSync(directory, 0, fsGroup);
    chmodSync(directory, 0o2775);
  }

  /** Starts a new container, and waits for the startup probe for as long as the kubelet does. */
  async startContainer(): Promise<void> {
    const args = [`--hostname=${this.name}`, ...RESOLVER, ...runArguments(this.#set, this.name, this.#volumes)];
    this.#containers.push(this.#podman.run(this.name, this.#host!, args));
    const { startupProbe } = this.#set.container;
    const { periodSeconds = 10, failureThreshold = 3 } = startupProbe;
    await until(`${this.name} starts`, () => this.passes(startupProbe), periodSeconds * failureThreshold * 1000);
  }

  /** Throws if the container has ended. */
  async passes({ httpGet, timeoutSeconds = 1 }: Probe): Promise<boolean> {
    const { code } = this.#containers.at(-1)!;
    if (code !== undefined) throw new Error(`the container of ${this.name} ended with ${code}`);
    const url = `http://${this.address}:${this.port(httpGet.port)}${httpGet.path}`;
    const request = { signal: AbortSignal.timeout(timeoutSeconds * 1000), headers: { connection: "close" } };
    return fetch(url, request).then(
      ({ ok }) => ok,
      () => false,
    );
  }

  /** Runs a runbook's `kubectl exec "$POD" -- COMMAND` with these variables, and returns the output even if it fails. */
  kubectl(line: string, variables: Readonly<Record<string, string>> = {}): Promise<string> {
    const prefix = 'kubectl exec "$POD" -- ';
    if (!line.startsWith(prefix)) throw new Error(`not a command in a pod: ${line}`);
    const assignments = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
    const script = `${line.slice(prefix.length)} || true`;
    return this.#podman.execute("exec", this.name, "env", ...assignments, "sh", "-uc", script);
  }

  async killContainer(): Promise<void> {
    await this.#podman.execute("kill", this.name);
    await this.#containers.at(-1)!.ended;
  }

  /** Ends the container with SIGTERM if it runs, and takes the pod's address away. */
  async delete(): Promise<void> {
    const container = this.#containers.at(-1)!;
    if (container.code === undefined) {
      await this.#podman.execute("stop", `--time=${GRACE_SECONDS}`, this.name);
      const code = await container.ended;
      if (code !== 0) throw new Error(`after SIGTERM, the container of ${this.name} ended with ${code}`);
    }
    await this.#host!.remove();
    for (const { name } of this.#set.container.volumeMounts) if (!this.#set.claims.includes(name)) this.#wipe(name);
  }

  loseVolumes(): void {
    for (const name of this.#set.claims) this.#wipe(name);
  }

  #wipe(volume: string): void {
    rmSync(join(this.#volumes, volume), { recursive: true });
  }
}
