/** A tree grows in a container with a memory limit until the kernel kills the server. Runs under `runIsolated`. */
import assert from "node:assert/strict";
import { connect } from "../../../net/client/client.ts";
import { until } from "../../support/until.ts";
import { createBridge, Host } from "../network/hosts.ts";
import { Member } from "./compose.ts";
import { IMAGE } from "./deployments.ts";
import { Podman } from "./podman.ts";

const TIMEOUT = 90_000;
const LIMIT = 300 * 2 ** 20;
const NODE_BYTES = 100_000;
const WARNING = /"limitedBy":"the container or cgroup".*"msg":"memory is running out"/;

const dataOf = (index: number): Buffer => Buffer.alloc(NODE_BYTES, index);

async function serveWithin(podman: Podman, limit: number): Promise<Member> {
  const args = ["--dns=127.0.0.1", `--memory=${limit}`, `--memory-swap=${limit}`, "--volume=grown:/data", IMAGE];
  const member = new Member(podman, `within-${limit}`, { environment: {} }, await Host.create(), 2181, args);
  member.start();
  await until(`${member.name} serves`, () => member.mode(), TIMEOUT);
  return member;
}

/** Counts the acknowledged writes, and those of them that came before the warning. */
async function growUntilKilled({ address, container }: Member): Promise<{ acknowledged: number; unwarned: number }> {
  await using zk = await connect(address, { sessionTimeout: 20_000 });
  let [acknowledged, unwarned] = [0, 0];
  while (await zk.create(`/n${acknowledged}`, dataOf(acknowledged)).catch(() => false)) {
    assert(++acknowledged * NODE_BYTES < LIMIT, "the container's limit does not hold");
    if (!WARNING.test(container.output)) unwarned = acknowledged;
  }
  await until("the server is killed", () => container.code === 137, TIMEOUT);
  return { acknowledged, unwarned };
}

export async function work(store: string): Promise<string> {
  // podman leaves a file `oom` in its working directory.
  process.chdir(store);
  await createBridge();
  const podman = new Podman(store);
  try {
    const small = await serveWithin(podman, LIMIT);
    const { acknowledged, unwarned } = await growUntilKilled(small);
    const outcome = `a container's memory runs out: the warning after ${unwarned} writes, the kill after ${acknowledged}`;
    assert(unwarned > 0 && unwarned < 0.8 * acknowledged, `${outcome}\n${small.container.output.slice(-3000)}`);

    await using zk = await connect((await serveWithin(podman, 3 * LIMIT)).address);
    for (let index = 0; index < acknowledged; index++)
      assert(dataOf(index).equals((await zk.getData(`/n${index}`)).data!), `write ${index} is damaged`);
    return `${outcome}, and none is lost`;
  } finally {
    // Their cgroups would outlive the namespaces.
    await podman.execute("rm", "--all", "--force", "--time=0");
    await podman.execute("volume", "rm", "--all");
  }
}
