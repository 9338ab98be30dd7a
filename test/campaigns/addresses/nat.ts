/** A host with a private address behind a router of its own. */
import { Host } from "../network/hosts.ts";
import { execute } from "../network/isolated.ts";
import { CLIENT_PORT, type Server } from "./server.ts";

/** Reserved for documentation by RFC 5737. Every such host has the same address. */
export const PRIVATE_ADDRESS = "198.51.100.2";
const GATEWAY = "198.51.100.1";
export const PRIVATE_PORTS = "2888:3888";
/** The router forwards these to the private ports. */
export const PUBLIC_PORTS = "12888:13888";

/** The router takes calls at the returned address, and sends the host's calls from another one. */
export async function createBehindNat(): Promise<Server["host"]> {
  const { name: router, address, prefix } = await Host.create();
  const inner = `${router}-inner`;
  const source = address.replace(/\d+$/, (last) => String(Number(last) + 100));
  for (const line of [
    `netns add ${inner}`,
    `-n ${router} address add ${source}/24 dev eth0`,
    `-n ${router} link add name inner up type veth peer name eth0 netns ${inner}`,
    `-n ${router} address add ${GATEWAY}/24 dev inner`,
    `-n ${inner} address add ${PRIVATE_ADDRESS}/24 dev eth0`,
    `-n ${inner} link set eth0 up`,
    `-n ${inner} link set lo up`,
    `-n ${inner} route add default via ${GATEWAY}`,
  ])
    await execute(["ip", ...line.split(" ")]);
  await execute([...prefix, "sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_forward"]);
  const [outside, inside] = [PUBLIC_PORTS, PRIVATE_PORTS].map((ports) => [...ports.split(":"), CLIENT_PORT]);
  const forwards = outside!.map(
    (port, i) => `ip daddr ${address} tcp dport ${port} dnat to ${PRIVATE_ADDRESS}:${inside![i]};`,
  );
  const input = `table ip nat {
    chain inbound { type nat hook prerouting priority -100; ${forwards.join(" ")} }
    chain outbound { type nat hook postrouting priority 100; oifname "eth0" snat to ${source}; }
  }\n`;
  await execute([...prefix, "nft", "--file", "-"], { input });
  return { address, prefix: ["ip", "netns", "exec", inner] };
}
