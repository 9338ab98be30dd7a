/** Patches Node's sockets, DNS, timers, randomness and clocks, for code in simulated processes only. */
import crypto from "node:crypto";
import http from "node:http";
import net from "node:net";
import os from "node:os";
import timers from "node:timers";
import timersPromises from "node:timers/promises";
import tls from "node:tls";
import { installNodeTripwires } from "../../sim/world/kernel/node-tripwires.ts";
import { delayOf, randomOf, uuidOf } from "./globals.ts";
import type { AnyFunction, Simulated } from "./patch.ts";
import { patch, put, wrapIfPresent } from "./patch.ts";
import { running } from "./process-actor.ts";
import { LOOPBACK } from "./addresses.ts";
import { installAddonGuard } from "./addons.ts";
import { installBlobs } from "./blobs.ts";
import { installEscapes } from "./escapes.ts";
import { installFetch } from "./fetch.ts";
import { installHttp } from "./http.ts";
import { installHttp2 } from "./http2.ts";
import { installClocks } from "./clocks.ts";
import { installServer } from "./server.ts";
import { installSessionStorage } from "./session-storage.ts";
import { installWebLocks } from "./web-locks.ts";
import { installThreadPool } from "./thread-pool.ts";
import { installDns } from "./dns.ts";
import { exportBuiltins, installProcess } from "./process.ts";
import type { ProcessActor } from "./process-actor.ts";
import { sleep, ticks } from "./timer-promises.ts";
import type { ConnectTo } from "./socket.ts";
import { SimulatedSocket } from "./socket.ts";

const realRandomInt = crypto.randomInt as (...range: readonly number[]) => number;
type AgentWithConnection = { readonly createConnection: AnyFunction };
let installed = false;

/** Idempotent. Call `installGlobals` first. */
export function installBuiltins(): void {
  if (installed) return;
  installed = true;
  // Later, it would undo what `exportBuiltins` gives to named imports.
  installNodeTripwires();
  installEscapes();
  installAddonGuard();
  installNet();
  installServer();
  installHttp();
  installHttp2();
  installClocks();
  installFetch();
  installThreadPool();
  installBlobs();
  installDns();
  installWebLocks();
  installSessionStorage();
  for (const name of ["setTimeout", "setInterval", "setImmediate", "clearTimeout", "clearInterval", "clearImmediate"]) {
    put(timers, name, (globalThis as unknown as Record<string, unknown>)[name]);
  }
  installTimersPromises();
  patch(crypto, "randomUUID", (process) => uuidOf(process));
  wrapIfPresent(crypto, "randomUUIDv7", timeOrderedUuid);
  for (const name of ["randomBytes", "pseudoRandomBytes", "prng", "rng"])
    wrapIfPresent(crypto, name, (process, _real, args) => randomBytes(process, ...(args as [number])));
  patch(crypto, "randomFillSync", randomFillSync as Simulated<AnyFunction>);
  patch(crypto, "randomFill", randomFill as Simulated<AnyFunction>);
  patch(crypto, "randomInt", randomInt as Simulated<AnyFunction>);
  patch(os, "hostname", ({ name }) => name);
  patch(os, "networkInterfaces", networkInterfaces);
  installProcess();
  exportBuiltins();
}

function networkInterfaces({ ip }: ProcessActor): object {
  const entry = (address: string, mac: string, internal: boolean): object[] => [
    { address, netmask: "255.0.0.0", family: "IPv4", mac, internal, cidr: `${address}/8` },
  ];
  const mac = ["02", "00", ...ip.split(".").map((part) => Number(part).toString(16).padStart(2, "0"))].join(":");
  // Libraries look for the usual name on the platform.
  return {
    lo: entry(LOOPBACK, "00:00:00:00:00:00", true),
    [os.platform() === "darwin" ? "en0" : "eth0"]: entry(ip, mac, false),
  };
}

function installNet(): void {
  const open = (_: ProcessActor, ...args: readonly unknown[]): SimulatedSocket =>
    new SimulatedSocket(typeof args[0] === "object" ? (args[0] as ConnectTo) : {}).connect(...args);
  patch(net, "connect", open as Simulated<AnyFunction>);
  patch(net, "createConnection", open as Simulated<AnyFunction>);
  // The agent captured `net.createConnection` when it was loaded.
  patch(http.Agent.prototype as unknown as AgentWithConnection, "createConnection", open as Simulated<AnyFunction>);
  patch(tls, "connect", noTls);
  const Socket: typeof net.Socket = new Proxy(net.Socket, {
    construct(target, args: unknown[], newTarget) {
      if (running() === undefined || isOfSystem(args[0])) return Reflect.construct(target, args, newTarget) as object;
      // The methods that it inherits are those of a real socket.
      if (newTarget !== Socket) throw new TypeError("a simulated process has no classes that extend net.Socket");
      return new SimulatedSocket((args[0] ?? {}) as ConnectTo);
    },
    // Called without `new`, as old-style subclasses do to initialize their own object.
    apply(target, self: unknown, args: unknown[]) {
      if (running() === undefined || isOfSystem(args[0])) return Reflect.apply(target, self, args) as unknown;
      return Reflect.construct(Socket, args, self instanceof target ? self.constructor : Socket) as unknown;
    },
    get(target, name, receiver) {
      const value: unknown = Reflect.get(target, name, receiver);
      if (name !== Symbol.hasInstance || receiver !== Socket) return value;
      return (self: unknown) => self instanceof target || self instanceof SimulatedSocket;
    },
  });
  put(net, "Socket", Socket);
  put(net, "Stream", Socket);
}

/** TLS is not simulated: the connection is refused, with the reason in the message. */
function noTls(process: ProcessActor, ...args: readonly unknown[]): SimulatedSocket {
  const { host = "localhost", port = "" } = (typeof args[0] === "object" ? args[0] : {}) as Partial<ConnectTo>;
  const socket = new SimulatedSocket();
  const error = new Error(`connect ECONNREFUSED ${host}:${port}: there is no TLS in a simulation`);
  process.later(() => void socket.destroy(Object.assign(error, { code: "ECONNREFUSED", syscall: "connect" })));
  return socket;
}

/** Node itself creates sockets for pipes and terminals, such as standard output. */
function isOfSystem(options: unknown): boolean {
  return typeof options === "object" && options !== null && ("fd" in options || "handle" in options);
}

function installTimersPromises(): void {
  const { scheduler } = timersPromises;
  patch(timersPromises, "setTimeout", (process, delay, ...rest) => sleep(process, delayOf(delay), ...rest));
  patch(timersPromises, "setImmediate", (process, ...rest) => sleep(process, 0, ...rest));
  patch(timersPromises, "setInterval", ticks);
  patch(scheduler, "wait", (process, delay, options) => sleep(process, delayOf(delay), undefined, options));
  patch(scheduler, "yield", (process) => sleep(process, 0));
}

/** RFC 9562, version 7: 48 bits of the wall clock, and then random bits. */
function timeOrderedUuid(process: ProcessActor): string {
  const time = Math.floor(process.readClock("wall")).toString(16).padStart(12, "0");
  return `${time.slice(0, 8)}-${time.slice(8)}-7${uuidOf(process).slice(15)}`;
}

function randomBytes(process: ProcessActor, size: number, callback?: (error: null, bytes: Buffer) => void): unknown {
  const bytes = Buffer.from(process.prng.bytes(size));
  if (callback === undefined) return bytes;
  process.later(() => callback(null, bytes));
  return undefined;
}

function randomFillSync<Into extends ArrayBuffer | ArrayBufferView>(
  { prng }: ProcessActor,
  into: Into,
  from: number = 0,
  size?: number,
): Into {
  const [buffer, offset] = ArrayBuffer.isView(into) ? [into.buffer, into.byteOffset] : [into, 0];
  const all = new Uint8Array(buffer, offset, into.byteLength);
  // Both are counted in elements.
  const unit = "BYTES_PER_ELEMENT" in into ? (into.BYTES_PER_ELEMENT as number) : 1;
  const part = all.subarray(from * unit, size === undefined ? undefined : (from + size) * unit);
  part.set(prng.bytes(part.length));
  return into;
}

function randomFill(process: ProcessActor, into: ArrayBufferView, ...rest: readonly unknown[]): void {
  const callback = rest.at(-1) as (error: null, into: ArrayBufferView) => void;
  const [from, size] = rest.slice(0, -1) as number[];
  randomFillSync(process, into, from, size);
  process.later(() => callback(null, into));
}

function randomInt(process: ProcessActor, ...args: readonly unknown[]): unknown {
  const range = args.filter((one) => typeof one !== "function") as number[];
  // Let Node validate the range.
  realRandomInt(...range);
  const [min, max] = range.length > 1 ? [range[0]!, range[1]!] : [0, range[0]!];
  const drawn = min + Math.floor(randomOf(process) * (max - min));
  const callback = args.at(-1);
  if (typeof callback !== "function") return drawn;
  process.later(() => (callback as (error: null, drawn: number) => void)(null, drawn));
  return undefined;
}
