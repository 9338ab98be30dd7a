/**
 * A caller on another host. With `REAL_NETWORK` it is in another network namespace, and the tests need a private one of
 * their own: see .ci/stages. Without it, the caller is on loopback, and the server's sockets report another address.
 */
import { once } from "node:events";
import net from "node:net";
import { onTestFinished, vi } from "vitest";
import { BRIDGE_ADDRESS, createBridge, Host } from "../../campaigns/network/hosts.ts";
import { execute } from "../../campaigns/network/isolated.ts";
import { Process } from "../../interop/support/processes.ts";

export const IS_REAL: boolean = process.env["REAL_NETWORK"] !== undefined;

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** Reserved for documentation by RFC 3849. */
const BRIDGE_IPV6 = "2001:db8::254";
/** Passes bytes on, so the server sees only a connection from the relay's host. */
const RELAY = `
const [own, host, port] = process.argv.slice(1);
const relay = net.createServer((caller) => stream.pipeline(caller, net.connect(port, host), caller, () => {}));
relay.listen(0, own, () => console.log(relay.address().port));`;

let otherHost: Host | undefined;

async function createOtherHost(): Promise<Host> {
  await createBridge();
  const host = await Host.create();
  await execute(`ip address add ${BRIDGE_IPV6}/64 dev hosts nodad`.split(" "));
  await execute(`ip -n ${host.name} address add 2001:db8::1/64 dev eth0 nodad`.split(" "));
  return host;
}

/** Call it once. It brings up the loopback interface too. */
export async function prepareNetwork(): Promise<void> {
  if (IS_REAL) otherHost = await createOtherHost();
}

/** Until the test ends, a connection to the result reaches `port` from the other host. */
export async function fromOtherHost(port: number, family: 4 | 6 = 4): Promise<Endpoint> {
  if (otherHost === undefined) return pretend(port, family === 4 ? "192.0.2.1" : "2001:db8::1");
  const { prefix, address } = otherHost;
  const target = family === 4 ? BRIDGE_ADDRESS : BRIDGE_IPV6;
  const relay = new Process(prefix[0]!, [
    ...prefix.slice(1),
    process.execPath,
    "-e",
    RELAY,
    address,
    target,
    `${port}`,
  ]);
  onTestFinished(async () => void (await relay.stop()));
  await Promise.race([once(relay.child.stdout!, "data"), relay.ended]);
  if (relay.code !== undefined) throw new Error(relay.output);
  return { host: address, port: Number(relay.out) };
}

/** `remoteAddress` cannot be replaced, so this replaces the method behind it. */
export function pretend(port: number, address: string): Endpoint {
  const real = net.Socket.prototype._getpeername;
  const spy = vi.spyOn(net.Socket.prototype, "_getpeername").mockImplementation(function (this: net.Socket) {
    return this.localPort === port ? { ...real.call(this), address } : real.call(this);
  });
  onTestFinished(() => spy.mockRestore());
  return { host: "127.0.0.1", port };
}
