/** Does for the services of a compose file what Compose does: names, volumes, arguments and health checks. */
import { mkdirSync } from "node:fs";
import { isAbsolute, join } from "node:path";
import { ASK_WHY } from "../../../core/protocol/words.ts";
import { fourLetterWord, type Process, temporaryDirectory } from "../../interop/support/processes.ts";
import { modeOf } from "../../../real/servers/four-letter-word.ts";
import { Host } from "../network/hosts.ts";
import type { Podman } from "./podman.ts";

export interface Service {
  readonly hostname?: string;
  readonly environment: Readonly<Record<string, string | number>>;
  /** `source:target`. The source is the name of a volume, an absolute path, or a directory `./name` that is not there yet. */
  readonly volumes?: readonly string[];
  readonly healthcheck?: { readonly test: string | readonly string[] };
  readonly entrypoint?: readonly string[];
  readonly command?: readonly string[];
  readonly user?: string;
  readonly init?: boolean;
  readonly read_only?: boolean;
  readonly network_mode?: "host";
}

export type Services = Readonly<Record<string, Service>>;

/** The fields that are applied here, or that concern only the engine and the machine's own ports. */
const FIELDS = "hostname environment volumes healthcheck entrypoint command user init read_only network_mode";
const OTHER_FIELDS = "image restart ports";

export class Project {
  static #count = 0;
  /** Relative paths of volumes begin here. */
  readonly directory = temporaryDirectory("compose");
  readonly members: Member[] = [];
  readonly #name = `project${++Project.#count}`;

  /** A service's client port is `ports` at its position, or 2181. */
  static async create(
    podman: Podman,
    image: string,
    services: Services,
    ports: readonly number[] = [],
  ): Promise<Project> {
    const project = new Project();
    const machine = await Host.create();
    const placed: [string, Service, Host][] = [];
    for (const [name, service] of Object.entries(services))
      placed.push([name, service, service.network_mode === "host" ? machine : await Host.create()]);
    const names = placed.flatMap(([name, { hostname = name }, { address }]) =>
      [...new Set([name, hostname])].map((each) => `--add-host=${each}:${address}`),
    );
    for (const [index, [name, service, host]] of placed.entries()) {
      const args = ["--dns=127.0.0.1", ...names, ...project.#arguments(service, image)];
      project.members.push(new Member(podman, `${project.#name}-${name}`, service, host, ports[index] ?? 2181, args));
    }
    return project;
  }

  #arguments(service: Service, image: string): string[] {
    for (const field of Object.keys(service)) {
      if (!`${FIELDS} ${OTHER_FIELDS}`.split(" ").includes(field))
        throw new Error(`a service has ${field}, which test/campaigns/containers does not apply yet`);
    }
    const { hostname, user, entrypoint } = service;
    return [
      ...(service.volumes ?? []).map((volume) => `--volume=${this.#volume(volume)}`),
      hostname !== undefined && `--hostname=${hostname}`,
      user !== undefined && `--user=${user}`,
      service.init === true && "--init",
      service.read_only === true && "--read-only",
      "--read-only-tmpfs=false",
      entrypoint !== undefined && `--entrypoint=${JSON.stringify(entrypoint)}`,
      image,
      ...(service.command ?? []),
    ].filter((argument) => argument !== false);
  }

  #volume(volume: string): string {
    if (isAbsolute(volume)) return volume;
    if (!volume.startsWith("./")) return `${this.#name}-${volume}`;
    // Docker makes a missing directory, so root owns it.
    mkdirSync(join(this.directory, volume.split(":")[0]!), { recursive: true, mode: 0o755 });
    return join(this.directory, volume);
  }

  up(): void {
    for (const member of this.members) member.start();
  }

  /** Removes the containers with their anonymous volumes. */
  async down(): Promise<void> {
    await Promise.all(this.members.map((member) => member.stop()));
  }
}

export class Member {
  readonly name: string;
  readonly service: Service;
  readonly #podman: Podman;
  readonly #host: Host;
  readonly #port: number;
  readonly #args: readonly string[];
  #variables: Service["environment"];
  #container: Process | undefined;

  constructor(podman: Podman, name: string, service: Service, host: Host, port: number, args: readonly string[]) {
    this.name = name;
    this.service = service;
    this.#podman = podman;
    this.#host = host;
    this.#port = port;
    this.#args = args;
    this.#variables = service.environment;
  }

  get container(): Process {
    return this.#container!;
  }

  get address(): string {
    return `${this.#host.address}:${this.#port}`;
  }

  /** They apply from the next container on. */
  setVariables(variables: Service["environment"]): void {
    this.#variables = { ...this.#variables, ...variables };
  }

  start(): void {
    const variables = Object.entries(this.#variables).map(([name, value]) => `--env=${name}=${value}`);
    this.#container = this.#podman.run(this.name, this.#host, [...variables, ...this.#args]);
  }

  async stop(): Promise<void> {
    if (this.container.code === undefined) await this.#podman.execute("stop", "--time=1", this.name);
    await this.container.ended;
  }

  /** Removes the named volumes of a stopped member. */
  async loseVolumes(): Promise<void> {
    const names = this.#args.flatMap((argument) => /^--volume=([^/:]+):/.exec(argument)?.[1] ?? []);
    await this.#podman.execute("volume", "rm", ...names);
  }

  /** Whether the client port is open, with or without a quorum. */
  async listens(): Promise<boolean> {
    return Boolean(await fourLetterWord(this.#port, "srvr", 1000, this.#host.address));
  }

  /** Its answer to `vivarium status`, which says why it waits. */
  async reason(): Promise<string> {
    return (await fourLetterWord(this.#port, `srvr${ASK_WHY}`, 1000, this.#host.address)) ?? "";
  }

  /** Throws if the container has ended. */
  async mode(): Promise<string | undefined> {
    const { code, output } = this.container;
    if (code !== undefined) throw new Error(`${this.name} ended with ${code}:\n${output}`);
    return modeOf(await fourLetterWord(this.#port, "srvr", 1000, this.#host.address));
  }

  exec(...command: readonly string[]): Promise<string> {
    return this.#podman.execute("exec", this.name, ...command);
  }

  /** Throws if the service's own health check fails. */
  async checkHealth(): Promise<void> {
    const test = this.service.healthcheck?.test;
    if (test === undefined) return;
    const [form, ...words] = typeof test === "string" ? ["CMD-SHELL", test] : test;
    await this.exec(...(form === "CMD" ? words : ["/bin/sh", "-c", ...words]));
  }
}
