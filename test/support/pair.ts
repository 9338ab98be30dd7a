/** A simulated client and echo server, for observing a fault's effect on a connection and a process. */
import type { Actor, Address, ConnId } from "../../core/actor.ts";
import type { Fault, ScheduledFault } from "../../sim/index.ts";
import { FAST_NETWORK, Simulator } from "../../sim/index.ts";
import { idle } from "../../core/own-actor.ts";
import { faultAt } from "../../sim/faults/records.ts";
import { ascii } from "./bytes.ts";

const ADDRESS = "server:2181" as Address;
const LISTENS = [{ address: ADDRESS, port: "client" }] as const;

/** A client that sends `x` every 10 ms and a server that echoes; `log` has what both saw. */
export function pair(faults: readonly ScheduledFault[]): { world: Simulator; log: string[] } {
  const log: string[] = [];
  const world = new Simulator({ seed: 1, faults, network: { ...FAST_NETWORK, segmentation: "whole" } });
  const record = (who: string, what: string): void => void log.push(`${Math.floor(world.now / 1000)} ${who} ${what}`);
  const server = (run: number): Actor => ({
    ...idle,
    onStarted: () => record("server", `run ${run}`),
    onAccepted: (_cx, conn) => record("server", `accepted ${conn}`),
    onReceived: (cx, conn, chunk) => cx.send(conn, chunk),
    onClosed: (_cx, conn, cause) => record("server", `closed ${conn} ${cause}`),
  });
  const client = (): Actor => {
    let wakeAt = 0;
    let conn: ConnId | undefined;
    return {
      ...idle,
      onReceived: (_cx, _conn, chunk) => record("client", `got ${chunk.length}`),
      onClosed(_cx, old, cause) {
        record("client", `closed ${old} ${cause}`);
        conn = undefined;
      },
      onConnected: (_cx, one) => record("client", `connected ${one}`),
      onDeadline(cx) {
        wakeAt = cx.now + 10;
        if (conn === undefined) conn = cx.connect(ADDRESS);
        else cx.send(conn, ascii("x"));
      },
      deadline: () => wakeAt,
    };
  };
  world.addHost({ name: "server", listens: LISTENS, boot: (_seed, run) => server(run) }).start();
  world.addHost({ name: "client", boot: client }).start();
  return { world, log };
}

/** The log of the first `until` ms, with `fault` injected at 35 ms. */
export function during(fault: Fault, until = 100): string[] {
  const { world, log } = pair([faultAt(35, fault)]);
  world.run({ until });
  return log;
}

/** When the lines that contain `what` were logged. */
export function timesOf(log: readonly string[], what = ""): number[] {
  return log.filter((line) => line.includes(what)).map((line) => Number(line.split(" ")[0]));
}

export function after(log: readonly string[], millis: number): string[] {
  return log.filter((line) => Number(line.split(" ")[0]) >= millis).map((line) => line.slice(line.indexOf(" ") + 1));
}
