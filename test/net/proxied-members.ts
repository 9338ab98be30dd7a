/** Three real members that reach each other through a proxy. */
import { onTestFinished } from "vitest";
import { FaultProxy } from "../../real/proxy/fault-proxy.ts";
import { freePort } from "../../real/servers/free-port.ts";
import { leaderFirst, Site } from "./site.ts";

export const IDS = [1, 2, 3];

export interface Members {
  /** Proxies the traffic between members. */
  readonly proxy: FaultProxy;
  /** In the order of their ids. */
  readonly sites: readonly Site[];
  /** A follower, and its id. */
  readonly own: Site;
  readonly id: number;
  /** One of the other two. */
  readonly other: Site;
}

export async function startMembers(...lines: readonly string[]): Promise<Members> {
  const proxy = new FaultProxy();
  onTestFinished(() => proxy.close());
  const sites: Site[] = [];
  const ports = [];
  for (const id of IDS) ports.push({ id, quorum: await freePort(), election: await freePort() });
  for (const id of IDS) {
    const members = [];
    for (const to of ports) {
      const reach = (port: "quorum" | "election"): Promise<number> | number =>
        to.id === id ? to[port] : proxy.open({ from: `server${id}`, to: `server${to.id}`, port, target: to[port] });
      members.push(`server.${to.id}=127.0.0.1:${await reach("quorum")}:${await reach("election")}`);
    }
    const common = ["tickTime=200", "initLimit=50", "maxSessionTimeout=60000", "forceSync=no"];
    sites.push(await new Site(...common, ...members, ...lines).withId(id).start());
  }
  const own = (await leaderFirst(sites))[1]!;
  return { proxy, sites, own, id: sites.indexOf(own) + 1, other: sites.find((site) => site !== own)! };
}
