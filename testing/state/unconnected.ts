/** Notices a test in which no process ever gets a ZooKeeper session, and says what they tried. */
import { clientAddressOf } from "../../sim/ensemble/ensemble.ts";
import { TEST } from "../process/simulated-process.ts";
import type { RunView } from "./run-view.ts";
import type { Warning } from "../warnings/warning.ts";
import { warning } from "../warnings/warning.ts";

const LISTED_MAX = 3;

/** What the processes of one run, or of all runs, have reached. */
export class Contacts {
  #hasProcesses = false;
  #hasSession = false;
  #hasClient = false;
  /** In some run a job or the body called another process, and all daemons were listening. */
  #hasPeers = false;
  #hasDialedServer = false;
  /** A process has dialed a server's host, at any port. */
  #hasDialedHost = false;
  readonly #unknownNames = new Set<string>();
  readonly #dialed = new Set<string>();

  static of(runner: RunView): Contacts {
    const contacts = new Contacts();
    const { names } = runner.backend.runtime;
    const { unknownNames, dialed } = names;
    contacts.#hasDialedServer = [...dialed].some((address) =>
      runner.servers.some((server) => names.addressOf(address) === clientAddressOf(server)),
    );
    contacts.#hasDialedHost = [...dialed].some((address) =>
      runner.servers.some((server) => names.addressOf(address).startsWith(`${server}:`)),
    );
    for (const { process, sessions } of runner.supervisors) {
      contacts.#hasPeers ||=
        process.actor!.hasPeers && process.options.daemon !== true && process.actor!.acceptors.size === 0;
      if (process.name === TEST) continue;
      contacts.#hasProcesses = true;
      contacts.#hasSession ||= sessions.size > 0;
      contacts.#hasClient ||= process.actor!.clients.size > 0;
    }
    contacts.#hasPeers &&= runner.supervisors.every(
      ({ process: { options, actor } }) => options.daemon !== true || actor!.acceptors.size > 0,
    );
    for (const name of unknownNames) contacts.#unknownNames.add(name);
    for (const address of dialed) contacts.#dialed.add(address);
    return contacts;
  }

  add(run: Contacts): void {
    this.#hasProcesses ||= run.#hasProcesses;
    this.#hasSession ||= run.#hasSession;
    this.#hasClient ||= run.#hasClient;
    this.#hasPeers ||= run.#hasPeers;
    this.#hasDialedServer ||= run.#hasDialedServer;
    this.#hasDialedHost ||= run.#hasDialedHost;
    for (const name of run.#unknownNames) this.#unknownNames.add(name);
    for (const address of run.#dialed) this.#dialed.add(address);
  }

  /**
   * `hasTried`: a ZooKeeper client tried to connect where no server is. Undefined if a process got a session, or none
   * was meant to.
   */
  get warning(): (Warning & { readonly hasTried: boolean }) | undefined {
    const isForZooKeeper =
      this.#hasClient || this.#hasDialedHost || [...this.#dialed].some((address) => address.endsWith(":2181"));
    const hasFailed = this.#unknownNames.size + this.#dialed.size > 0;
    if (!this.#hasProcesses || this.#hasSession || (this.#hasPeers && !isForZooKeeper && !hasFailed)) return undefined;
    const list = (names: Set<string>): string => [...names].slice(0, LISTED_MAX).join(", ");
    const hasTried = hasFailed && !this.#hasDialedServer && isForZooKeeper;
    const [host] = this.#unknownNames;
    if (host !== undefined) return { ...warning("unknown-host", { hosts: list(this.#unknownNames), host }), hasTried };
    const tried = `They tried ${list(this.#dialed)}${this.#hasDialedServer ? "" : "; the servers are at world.connectString"}`;
    return { ...warning("no-session", { attempts: hasFailed ? tried : "None tried to connect" }), hasTried };
  }
}
