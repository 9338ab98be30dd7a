/** Notices a test in which no process ever gets a ZooKeeper session, and says what they tried. */
import { clientAddressOf } from "../../sim/ensemble/ensemble.ts";
import { TEST } from "../process/simulated-process.ts";
import type { RunView } from "./run-view.ts";
import type { Warning } from "../warnings/warning.ts";
import { warning } from "../warnings/warning.ts";

const LISTED_MAX = 3;

/** `peers`: a job or the body called another process, and all daemons were listening. `host`: any port of a server. */
type Sign = "process" | "session" | "client" | "peers" | "server" | "host";

/** What the processes of one run, or of all runs, have reached. */
export class Contacts {
  readonly #signs = new Set<Sign>();
  readonly #unknownNames = new Set<string>();
  readonly #dialed = new Set<string>();

  /** Call it at the end of a run. */
  note({ backend, servers, supervisors }: RunView): void {
    const { names } = backend.runtime;
    for (const name of names.unknownNames) this.#unknownNames.add(name);
    for (const address of names.dialed) {
      this.#dialed.add(address);
      if (servers.some((server) => names.addressOf(address) === clientAddressOf(server))) this.#signs.add("server");
      if (servers.some((server) => names.addressOf(address).startsWith(`${server}:`))) this.#signs.add("host");
    }
    for (const { process, sessions } of supervisors.filter(({ role }) => role !== TEST)) {
      this.#signs.add("process");
      if (sessions.size > 0) this.#signs.add("session");
      if (process.actor!.clients.size > 0) this.#signs.add("client");
    }
    const callers = supervisors.map(({ process }) => process).filter(({ actor }) => actor!.acceptors.size === 0);
    if (callers.some(({ actor }) => actor!.hasPeers) && callers.every(({ options }) => options.daemon !== true))
      this.#signs.add("peers");
  }

  add(run: Contacts): void {
    for (const sign of run.#signs) this.#signs.add(sign);
    for (const name of run.#unknownNames) this.#unknownNames.add(name);
    for (const address of run.#dialed) this.#dialed.add(address);
  }

  /**
   * `hasTried`: a ZooKeeper client tried to connect where no server is. Undefined if a process got a session, or none
   * was meant to.
   */
  get warning(): (Warning & { readonly hasTried: boolean }) | undefined {
    const has = (sign: Sign): boolean => this.#signs.has(sign);
    const hasClient = has("client") || [...this.#dialed].some((address) => address.endsWith(":2181"));
    const isForZooKeeper = hasClient || has("host");
    const hasFailed = this.#unknownNames.size + this.#dialed.size > 0;
    if (!has("process") || has("session") || (has("peers") && !isForZooKeeper && !hasFailed)) return undefined;
    const list = (names: Set<string>): string => [...names].slice(0, LISTED_MAX).join(", ");
    const hasTried = hasFailed && !has("server") && hasClient;
    const [host] = this.#unknownNames;
    if (host !== undefined) return { ...warning("unknown-host", { hosts: list(this.#unknownNames), host }), hasTried };
    const tried = `They tried ${list(this.#dialed)}${has("server") ? "" : "; the servers are at world.connectString"}`;
    return { ...warning("no-session", { attempts: hasFailed ? tried : "None tried to connect" }), hasTried };
  }
}
