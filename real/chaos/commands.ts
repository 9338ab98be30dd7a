/** Starts the commands under test as clients of the fault proxy, and keeps the first exit that is a failure. */
import { shellQuote } from "../../core/base/printable.ts";
import { CommandHost } from "../control/command-host.ts";
import type { Injector } from "../control/injector.ts";
import { isFree } from "../servers/free-port.ts";
import { Refusal } from "./refusal.ts";
import { HOSTS_PLACEHOLDER } from "./workload.ts";

export interface CommandsEvents {
  printed(client: string, line: string): void;
  gone(client: string): void;
  /** `how` is like "exited with code 1". */
  exited(client: string, how: string): void;
  refused(refusal: Refusal): void;
}

export const CHECK = "check";
const EXIT_SIGTERM = 143;

export class Commands {
  readonly hosts: Map<string, CommandHost> = new Map();
  /** The environment of every command, besides its own name and connect string. */
  env: NodeJS.ProcessEnv = {};
  failed: { readonly client: string; readonly how: string } | undefined;
  readonly #injector: Injector;
  readonly #events: CommandsEvents;
  #terminated = false;

  constructor(injector: Injector, events: CommandsEvents) {
    this.#injector = injector;
    this.#events = events;
  }

  get unfinished(): string[] {
    return [...this.hosts.values()].filter(({ finished }) => !finished).map(({ name }) => name);
  }

  /** Does not start them yet. With `port`, each client has the next ports from there on, one for each server. */
  async addClients(commands: readonly (readonly string[])[], port: number | undefined): Promise<void> {
    const { names, world } = this.#injector.ensemble;
    for (const [i, command] of commands.entries()) {
      const fixed = port === undefined ? [] : names.map((_, server) => port + i * names.length + server);
      for (const one of fixed)
        if (!(await isFree(one))) throw new Refusal(`--port: port ${one} is in use, or needs privileges`);
      const name = await this.#injector.addClient(fixed);
      world.addHost(this.#add(name, command, this.#injector.clients.get(name)!));
    }
  }

  /** Starts the user's check command. It is not registered as a host, so no fault can target it. */
  async startCheck(command: readonly string[]): Promise<CommandHost> {
    const ports = await this.#injector.ensemble.portsFor(CHECK);
    const host = this.#add(CHECK, command, [...ports.values()].map((port) => `127.0.0.1:${port}`).join(","));
    host.start();
    return host;
  }

  terminate(): void {
    this.#terminated = true;
    for (const host of this.hosts.values()) host.terminate();
  }

  #add(client: string, command: readonly string[], hosts: string): CommandHost {
    const words = command.map((word) => word.replaceAll(HOSTS_PLACEHOLDER, hosts));
    // Buffered output would be late in the timeline, and lost when the process is killed.
    const env = { PYTHONUNBUFFERED: "1", ...process.env, ...this.env, ZOOKEEPER_HOSTS: hosts, VIVARIUM_CLIENT: client };
    const host = new CommandHost(client, words, env, {
      printed: (line) => this.#events.printed(client, line),
      gone: () => this.#events.gone(client),
      exited: (code, signal) => {
        const obeyed = this.#terminated && (signal === "SIGTERM" || code === EXIT_SIGTERM);
        const exit = signal === null ? `exited with code ${code}` : `was ended by ${signal}`;
        const how = this.#terminated && !obeyed ? `${exit} after SIGTERM` : exit;
        this.#events.exited(client, how);
        if (code !== 0 && !obeyed) this.failed ??= { client, how };
      },
      failedToStart: ({ code, message }) => {
        const program = command[0]!;
        const why = code === "ENOENT" ? "command not found" : code === "EACCES" ? "not an executable file" : message;
        const hint = /[\s=]/.test(program)
          ? "; no shell is used, so give the program and each argument separately"
          : "";
        this.#events.refused(new Refusal(`cannot run ${shellQuote(program)}: ${why}${hint}`));
      },
    });
    this.hosts.set(client, host);
    return host;
  }
}
