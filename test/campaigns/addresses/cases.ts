/** The cases of the campaign. Each runs under `runIsolated`, and returns a line for the report. */
import { writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Settings } from "../../interop/support/servers.ts";
import { until } from "../../support/until.ts";
import { startDns } from "../containers/pods.ts";
import { BRIDGE_ADDRESS, createBridge, Host } from "../network/hosts.ts";
import { createBehindNat, PRIVATE_ADDRESS, PRIVATE_PORTS, PUBLIC_PORTS } from "./nat.ts";
import { expectServing, Server } from "./server.ts";

const IDS = [1, 2, 3];
const LOG_TAIL_CHARACTERS = 4000;

const listOf = (lineOf: (id: number) => string): Settings =>
  Object.fromEntries(IDS.map((id) => [`server.${id}`, lineOf(id)]));
const without = (servers: readonly Server[], absent: Server): Server[] => servers.filter((each) => each !== absent);

async function secondsUntilServing(servers: readonly Server[]): Promise<string> {
  const began = performance.now();
  await expectServing(servers);
  return ((performance.now() - began) / 1000).toFixed(1);
}

/** Pods that list each other by name, as those of the manifest do. None is started, and no name has a record yet. */
async function createPods(): Promise<{ pods: Server[]; publish: (pod: Server) => void }> {
  const records = startDns();
  // `runIsolated` has mounted this file on /etc/resolv.conf.
  writeFileSync(join(tmpdir(), "resolv.conf"), `nameserver ${BRIDGE_ADDRESS}\n`);
  const settings = { ...listOf((id) => `zk${id}.test:2888:3888`), quorumListenOnAllIPs: true };
  const pods: Server[] = [];
  for (const id of IDS)
    pods.push(new Server(id, await Host.create(), { ...settings, emptyStartNeedsAllVoters: false }));
  return { pods, publish: ({ id, host }) => writeFileSync(join(records, `zk${id}`), `${host.address} zk${id}.test\n`) };
}

function awaitRefusal(pod: Server): Promise<boolean> {
  return until(`server ${pod.id} says why it waits`, async () =>
    (await pod.status()).includes("\nName: notConfirmed\n"),
  );
}

/** The larger id opens the link for elections, so the lowest and the highest id take different paths. */
async function lateName(id: number): Promise<string> {
  const { pods, publish } = await createPods();
  const late = pods[id - 1]!;
  for (const pod of without(pods, late)) publish(pod);
  for (const pod of pods) pod.start();
  await expectServing(without(pods, late));
  await awaitRefusal(late);
  publish(late);
  return `all serve ${await secondsUntilServing(pods)} s after the name has its record`;
}

export const CASES: Readonly<Record<string, () => Promise<string>>> = {
  async nat() {
    const hosts = [await createBehindNat(), await createBehindNat(), await createBehindNat()];
    const listFor = (own: number, ports: string): Settings =>
      listOf((id) => (id === own ? `${PRIVATE_ADDRESS}:${ports}` : `${hosts[id - 1]!.address}:${PUBLIC_PORTS}`));
    const servers = IDS.map((id) => new Server(id, hosts[id - 1]!, listFor(id, PRIVATE_PORTS)));
    for (const server of servers) server.start();
    await expectServing(servers);
    for (const server of servers) {
      await server.kill();
      await expectServing(without(servers, server));
      server.start();
      await expectServing(servers);
    }
    // Its calls have the same id and the same source address as the member's.
    const stray = new Server(3, hosts[2]!, { ...listFor(3, "2889:3889"), clientPort: 2182 });
    stray.start();
    await until("the stray server is refused", () => stray.log.includes("another server answers there"));
    await expectServing(servers);
    return "each member has rejoined, and a server behind a member's router is refused";
  },
  "late-name-1": () => lateName(1),
  "late-name-3": () => lateName(3),
  async "new-address"() {
    const { pods, publish } = await createPods();
    for (const pod of pods) {
      publish(pod);
      pod.start();
    }
    await expectServing(pods);
    const times: string[] = [];
    for (const pod of pods) {
      await pod.kill();
      await (pod.host as Host).remove();
      await expectServing(without(pods, pod));
      // Its name still has the old address, where no packet gets an answer.
      pod.host = await Host.create();
      pod.start();
      await awaitRefusal(pod);
      publish(pod);
      times.push(await secondsUntilServing(pods));
    }
    return `all serve ${times.join(", ")} s after the name of server ${IDS.join(", ")} has the new address`;
  },
};

export async function work(name: string): Promise<string> {
  await createBridge();
  try {
    return await CASES[name]!();
  } catch (error) {
    for (const server of Server.all)
      console.error(`--- server ${server.id}\n${await server.status()}${server.log.slice(-LOG_TAIL_CHARACTERS)}`);
    throw error;
  }
}
