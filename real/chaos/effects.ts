/** Finds the injected faults (`Struck`) that had no effect, and the client processes that signals do not reach. */
import path from "node:path";
import { Reader } from "../../core/jute/reader.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { readTxnHeader } from "../../core/protocol/txns.ts";
import type { Facts } from "../account.ts";
import { hitsEnsemble } from "../account.ts";
import type { CommandHost } from "../control/command-host.ts";
import type { Injector, Struck } from "../control/injector.ts";
import { hostsIn, isSimulated } from "../control/records.ts";
import { Logs } from "../observe/txn-logs.ts";
import { EAGER_CONTAINER_CHECK, isContainerRemoval } from "./faults.ts";
import type { Settings } from "./schedule.ts";
import { waitFor } from "./wait.ts";
import type { ControlFault } from "../control/records.ts";
import { traitsOf } from "../../sim/faults/table.ts";

/** Bytes that a process sent just before its pause arrive within this time. */
const IN_FLIGHT_MS = 300;
const DISCONNECT_MS = 3000;
const UNREACHABLE_HINT =
  "The command did not start that process, or it detached itself at once, as build daemons and containers do.";

export class Effects {
  readonly withoutEffect: Set<Struck> = new Set();
  readonly warnings: Set<string> = new Set();
  readonly #injector: Injector;
  readonly #hosts: ReadonlyMap<string, CommandHost>;
  /** Each client's latest pause, once none of its earlier bytes can be in flight any more. */
  readonly #pauses = new Map<string, Struck>();

  constructor(injector: Injector, hosts: ReadonlyMap<string, CommandHost>) {
    this.#injector = injector;
    this.#hosts = hosts;
  }

  struck(struck: Struck): void {
    const { fault } = struck;
    const names = struck.resolved.flatMap(hostsIn);
    const clients = names.filter((name) => this.#injector.clients.has(name));
    const splitsServers = struck.resolved.some((one) => hitsEnsemble(one, this.#injector.ensemble.names));
    if (clients.length > 0 && !splitsServers && clients.every((name) => this.#hosts.get(name)?.finished))
      this.withoutEffect.add(struck);
    const [client] = clients;
    if (fault.kind !== "pause" || client === undefined) return;
    this.#pauses.delete(client);
    const { resumedAt } = this.#hosts.get(client)!;
    const watch = (): void =>
      void (this.#hosts.get(client)!.resumedAt === resumedAt && this.#pauses.set(client, struck));
    // An immediate runs after the sockets have been read, however late the timer was.
    setTimeout(() => setImmediate(watch), IN_FLIGHT_MS).unref();
  }

  /** A request or a ping of `client` has reached the proxy. */
  packetFrom(client: string): void {
    const pause = this.#pauses.get(client);
    if (pause === undefined || !this.#hosts.get(client)!.paused) return;
    if (this.#injector.struck.some(({ fault }) => holdsBytes(fault))) return;
    this.withoutEffect.add(pause);
    this.warnings.add(
      `a pause does not count, because a process of ${client} was out of reach and kept sending. ${UNREACHABLE_HINT}`,
    );
  }

  /** Call once the commands have been killed, while the servers still run. */
  async findSurvivors(signal: AbortSignal): Promise<void> {
    const { ensemble, sessions, struck } = this.#injector;
    // Such connections outlive their process.
    const isHalfOpen = struck.some(({ fault }) => fault.kind === "cut" && fault.how === "half");
    if (isHalfOpen || ensemble.world.servers.some(({ paused }) => paused)) return;
    ensemble.network.heal();
    const left = (): string[] => sessions.attached.map(({ client }) => client).filter((name) => this.#hosts.has(name));
    await waitFor(() => signal.aborted || left().length === 0, DISCONNECT_MS, new AbortController().signal);
    for (const client of left())
      this.warnings.add(
        `a process of ${client} was out of reach and was not ended: it is still connected. ${UNREACHABLE_HINT}`,
      );
  }

  /** A `container-removal` has had no effect unless a server deleted a container. Call it after the servers' end. */
  withContainers(facts: Facts, { containerCheck }: Settings, directory: string): Facts {
    if (containerCheck !== EAGER_CONTAINER_CHECK || this.#removedContainer(directory)) return facts;
    const strikes = new Map(facts.strikes);
    for (const [i, one] of strikes)
      if (one.resolved.some(isContainerRemoval)) strikes.set(i, { ...one, hadEffect: false });
    return { ...facts, strikes };
  }

  /** Reads the servers' logs, with `directory` as scratch space. */
  #removedContainer(directory: string): boolean {
    const logs = new Logs(path.join(directory, "containers"));
    logs.keep(this.#injector.ensemble.world.servers);
    logs.read(() => {});
    return [...logs.payloads.values()].some((txn) => readTxnHeader(new Reader(txn)).type === OpCode.deleteContainer);
  }
}

/** After such a fault the proxy reads a client's bytes long after they were sent. */
function holdsBytes(fault: ControlFault): boolean {
  return isSimulated(fault) && ["connectivity", "bandwidth"].includes(traitsOf(fault).slows);
}
