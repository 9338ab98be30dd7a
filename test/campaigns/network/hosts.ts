/** Hosts as network namespaces on one bridge. The bridge is in the namespace of this process, which runs the clients. */
import { networkInterfaces } from "node:os";
import { execute } from "./isolated.ts";

/** Reserved for documentation by RFC 5737. */
const SUBNET = "192.0.2";
export const BRIDGE_ADDRESS = `${SUBNET}.254`;

const ip = (line: string): Promise<string> => execute(["ip", ...line.split(" ")]);

export async function createBridge(): Promise<void> {
  if (Object.keys(networkInterfaces()).length > 0)
    throw new Error("hosts need a new network namespace: use runIsolated");
  await ip("link set lo up");
  // Without an address of its own, a bridge takes that of a port, and changes it when hosts come and go.
  await ip("link add name hosts address 02:00:00:00:00:01 up type bridge");
  await ip(`address add ${BRIDGE_ADDRESS}/24 dev hosts`);
}

export class Host {
  static #count = 0;
  readonly name = `host${++Host.#count}`;
  readonly address = `${SUBNET}.${Host.#count}`;
  /** Put before a command, runs it on this host. */
  readonly prefix = ["ip", "netns", "exec", this.name];

  /** A host with an address that none had before. */
  static async create(): Promise<Host> {
    const host = new Host();
    const { name, address } = host;
    await ip(`netns add ${name}`);
    await ip(`link add name ${name} up master hosts type veth peer name eth0 netns ${name}`);
    await ip(`-n ${name} address add ${address}/24 dev eth0`);
    // Without segmentation offload, rules see packets of at most 1,500 bytes, as on a wire.
    await ip(`-n ${name} link set eth0 gso_max_segs 1 up`);
    await ip(`-n ${name} link set lo up`);
    return host;
  }

  /** Packets for its address get no answer from now on. */
  async remove(): Promise<void> {
    await ip(`link delete ${this.name}`);
    await ip(`netns delete ${this.name}`);
  }

  /** Drops the packets from `sender` that match an nftables expression. They are dropped on arrival, so it gets no error. */
  async drop(sender: Host, match = ""): Promise<void> {
    const rule = `ip saddr ${sender.address} ${match} counter drop`;
    const input = `table ip faults { chain input { type filter hook input priority 0; ${rule}; }; }`;
    await execute([...this.prefix, "nft", "--file", "-"], { input });
  }

  /** Removes its rules, and returns how many packets they dropped. */
  async heal(): Promise<number> {
    const rules = await execute([...this.prefix, "nft", "list", "ruleset"]);
    await execute([...this.prefix, "nft", "flush", "ruleset"]);
    return [...rules.matchAll(/counter packets (\d+)/g)].reduce((sum, [, packets]) => sum + Number(packets), 0);
  }
}
