/** One test interface for both hosts, the simulated and the real one. Neither uses sleeps. */
import fs from "node:fs";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import type { Actor, Address, Context, FileName } from "../../../core/actor.ts";
import { diskOn } from "../../../net/host/disk.ts";
import { BareSockets } from "../../../net/host/bare-socket.ts";
import { startNetHost } from "../../../net/host/host.ts";
import type { NetHost } from "../../../net/host/host.ts";
import type { QuorumTls } from "../../../net/tls/quorum.ts";
import type { SimHost } from "../../../sim/world/host/host.ts";
import { Simulator } from "../../../sim/faults/simulator.ts";
import { openFiles } from "../../support/open-files.ts";
import { Probe } from "./probe.ts";
import type { Script } from "./probe.ts";

/** One actor on one host. */
export interface Running {
  readonly probe: Probe;
  readonly address: Address;
  run(call: (cx: Context) => void): void;
  requestStop(): void;
  /** The exit code, once there is one; -1 for a throw, if the host can distinguish that. */
  readonly exit: () => number | undefined;
  /** Removes a file as another process does. */
  unlink(file: FileName): void;
  /** The space that removed files still take. The real host needs /proc for it. */
  heldBytes(): number;
  /** As `kill -9`. */
  kill(): Promise<void>;
}

export interface World {
  /** `disk`: actors given the same name, one after the other, have the same files. */
  start(script: Script, disk?: string): Promise<Running>;
  /** Runs until `condition` holds, and fails after a timeout. */
  until(condition: () => boolean): Promise<void>;
  /** An address with no listener. */
  unusedAddress(): Promise<Address>;
  end(): Promise<void>;
}

export class SimWorld implements World {
  readonly #simulator: Simulator;
  readonly #disks: Map<string, { host: SimHost; next: Actor }> = new Map();
  #hosts = 0;

  constructor(seed: number) {
    this.#simulator = new Simulator({ seed });
  }

  start(script: Script, disk = `disk of ${++this.#hosts}`): Promise<Running> {
    const probe = new Probe(script, () => {});
    let place = this.#disks.get(disk);
    const address = `${disk}:2181` as Address;
    if (place === undefined) {
      const made: { host: SimHost; next: Actor } = {
        next: probe,
        host: this.#simulator.addHost({ name: disk, listens: [{ address, port: "client" }], boot: () => made.next }),
      };
      place = made;
      this.#disks.set(disk, place);
    }
    place.next = probe;
    const { host } = place;
    host.start();
    return Promise.resolve({
      probe,
      address,
      run: (call) => host.run(call),
      requestStop: () => host.requestStop(),
      exit: () => (host.exit === undefined ? undefined : host.exit.kind === "halted" ? host.exit.code : -1),
      unlink: (file) => host.disk.put(file, undefined),
      heldBytes: () => [...host.disk.files()].reduce((rest, [, bytes]) => rest - bytes.length, host.disk.used),
      kill: () => {
        host.crash(undefined, this.#simulator.fork("kill"));
        return Promise.resolve();
      },
    });
  }

  until(condition: () => boolean): Promise<void> {
    const end = this.#simulator.run({ when: condition, events: 1_000_000 });
    return end === "when" ? Promise.resolve() : Promise.reject(new Error(`the world went ${end} instead`));
  }

  unusedAddress(): Promise<Address> {
    return Promise.resolve("unknown:2181" as Address);
  }
  end(): Promise<void> {
    return Promise.resolve();
  }
}

export class NetWorld implements World {
  readonly #tls: QuorumTls | undefined;
  readonly #bareSockets: boolean;
  readonly #directory: string = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-contract-"));
  readonly #hosts: NetHost[] = [];
  #waiting: { condition: () => boolean; resolve: () => void }[] = [];
  #disks = 0;

  constructor({ tls, bareSockets }: { readonly tls?: QuorumTls; readonly bareSockets: boolean }) {
    this.#tls = tls;
    this.#bareSockets = bareSockets;
  }

  async start(script: Script, disk = `disk${++this.#disks}`): Promise<Running> {
    const directory = path.join(this.#directory, disk);
    fs.mkdirSync(path.join(directory, "version-2"), { recursive: true });
    // After the event, when its effects have been applied too.
    const probe = new Probe(script, () => setImmediate(() => this.#look()));
    const host = await startNetHost(probe, {
      openDisk: diskOn({ data: directory, log: directory }),
      listeners: [{ port: "client", host: "127.0.0.1", tcpPort: 0, tls: this.#tls?.listener }],
      dialling: { tls: this.#tls?.dialler },
      bareSockets: this.#bareSockets ? BareSockets : undefined,
    });
    this.#hosts.push(host);
    let exit: number | undefined;
    void host.halted.then(({ code, reason }) => {
      exit = code === 1 && reason !== "killed" ? -1 : code;
      this.#look();
    });
    return {
      probe,
      address: `127.0.0.1:${host.portOf("client")}` as Address,
      run: (call) =>
        host.run((cx) => {
          call(cx);
          setImmediate(() => this.#look());
        }),
      requestStop: () => host.requestStop(),
      exit: () => exit,
      unlink: (file) => fs.rmSync(path.join(directory, ...file.split("/").slice(1))),
      heldBytes: () =>
        openFiles(process.pid)
          .filter(({ target, isRemoved }) => isRemoved && target.startsWith(fs.realpathSync(directory)))
          .reduce((sum, { size }) => sum + size, 0),
      kill: async () => void (await host.kill()),
    };
  }

  until(condition: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push({ condition, resolve });
      this.#look();
    });
  }

  async unusedAddress(): Promise<Address> {
    const server = net.createServer();
    const port = await new Promise<number>((resolve) => {
      server.listen(0, "127.0.0.1", () => resolve((server.address() as net.AddressInfo).port));
    });
    await new Promise((resolve) => server.close(resolve));
    return `127.0.0.1:${port}` as Address;
  }

  async end(): Promise<void> {
    for (const host of this.#hosts) await host.kill();
    fs.rmSync(this.#directory, { recursive: true });
  }

  #look(): void {
    for (const waiting of this.#waiting) if (waiting.condition()) waiting.resolve();
    this.#waiting = this.#waiting.filter(({ condition }) => !condition());
  }
}
