/** The simulated process that owns the connections of probes (scripted test clients). */
import type { Actor, ConnId, Millis } from "../../core/actor.ts";
import { PORTS } from "../wire/tap.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { SimHost } from "../world/host/host.ts";
import type { Simulator } from "../faults/simulator.ts";
import { address } from "../world/world.ts";
import { ProbeConnection, REPLY_WITHIN } from "./connection.ts";
import { idle } from "../../core/own-actor.ts";

const EVENTS_MAX = 200_000;

export class ProbeHost {
  readonly process: SimHost;
  readonly accepted: ProbeConnection[] = [];
  readonly #world: Simulator;
  readonly #connections = new Map<ConnId, ProbeConnection>();

  constructor(world: Simulator) {
    this.#world = world;
    const actor: Actor = {
      ...idle,
      onConnected: (_cx, conn) => void (this.#connections.get(conn)!.state = "open"),
      onReceived: (_cx, conn, bytes) => this.#connections.get(conn)!.input.raw(bytes, 0, bytes.length),
      onClosed: (_cx, conn) => void (this.#connections.get(conn)!.state = "closed"),
      onAccepted: (_cx, conn) => {
        const connection = new ProbeConnection(this, conn);
        connection.state = "open";
        this.#connections.set(conn, connection);
        this.accepted.push(connection);
      },
    };
    this.process = world.addHost({ name: "probe", boot: () => actor });
    this.process.start();
    this.wait(1);
  }

  get now(): Millis {
    return this.#world.now / MICROS_PER_MILLI;
  }

  connect(server: string, port: keyof typeof PORTS = "client"): ProbeConnection {
    let connection!: ProbeConnection;
    this.process.run((cx) => {
      const conn = cx.connect(address(`${server}:${PORTS[port]}`));
      this.#connections.set(conn, (connection = new ProbeConnection(this, conn)));
    });
    // The call above runs as a later event.
    this.wait(REPLY_WITHIN, () => connection !== undefined && connection.state !== "connecting");
    return connection;
  }

  wait(within: Millis, when: () => boolean = () => false): void {
    const until = Math.ceil(this.now + within);
    if (!when()) this.#world.run({ until, when, events: EVENTS_MAX });
  }
}
