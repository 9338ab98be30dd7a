/** Runs the image alone, and then as the manifest's pods through faults. Runs under `runIsolated`. */
import assert from "node:assert/strict";
import { modeOf } from "../../../real/servers/four-letter-word.ts";
import { blocksOf } from "../../docs/blocks.ts";
import { sectionOf } from "../../docs/pages.ts";
import { fourLetterWord } from "../../interop/support/processes.ts";
import { until } from "../../support/until.ts";
import { Clients } from "../network/clients.ts";
import { createBridge, Host } from "../network/hosts.ts";
import { readStatefulSet } from "./manifest.ts";
import { Pod, startDns } from "./pods.ts";
import { Podman } from "./podman.ts";

export interface Report {
  readonly lines: readonly string[];
  readonly writes: number;
}

const TIMEOUT = 90_000;
const LOG_TAIL_CHARACTERS = 6000;
const SET = readStatefulSet();
const { image, readinessProbe, livenessProbe } = SET.container;

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

/** `docker run` without arguments, and the health checks that docs/operate/containers.md promises. */
async function runAlone(podman: Podman): Promise<void> {
  const host = await Host.create();
  const container = podman.run("alone", host, ["--dns=127.0.0.1", image]);
  const serves = async (): Promise<string | undefined> => {
    if (container.code !== undefined)
      throw new Error(`the container ended with ${container.code}:\n${container.output}`);
    return modeOf(await fourLetterWord(2181, "srvr", 1000, host.address));
  };
  assert.equal(await until("the image serves", serves, TIMEOUT), "standalone");
  const shell = (line: string): Promise<string> => podman.execute("exec", "alone", "sh", "-c", line);
  assert.equal(await shell("id -u"), "1000\n");
  assert.match(await shell("zkServer.sh status"), /^Mode: standalone$/m);
  assert.match(await shell("echo srvr | nc localhost 2181"), /^Mode: standalone$/m);
  assert.match(await shell("echo ls / | vivarium shell"), /zookeeper/);
  await podman.execute("stop", "alone");
  assert.equal(await container.ended, 0, container.output);
}

async function awaitReady(pods: readonly Pod[]): Promise<void> {
  for (const pod of pods) await until(`${pod.name} is ready`, () => pod.passes(readinessProbe), TIMEOUT);
  for (const pod of pods) assert(await pod.passes(livenessProbe), `${pod.name} fails its liveness probe`);
}

async function leaderOf(pods: readonly Pod[]): Promise<Pod> {
  const ask = async (pod: Pod) => modeOf(await fourLetterWord(pod.port("client"), "srvr", 1000, pod.address));
  return until("a pod leads", async () => pods[(await Promise.all(pods.map(ask))).indexOf("leader")], TIMEOUT);
}

/** All pods but `survivor` get new volumes, and the runbook for pods recovers the ensemble. */
async function loseQuorum(pods: readonly Pod[], survivor: Pod): Promise<void> {
  const lost = pods.filter((pod) => pod !== survivor);
  await Promise.all(pods.map((pod) => pod.delete()));
  for (const pod of lost) pod.loseVolumes();
  await Promise.all(lost.map((pod) => pod.create()));
  await survivor.create();
  const [, status, preview, accept] = blocksOf(sectionOf("lostPods").text).map(({ text }) => text);
  const namedCopy = async () => /^Command: .* --copy (\S+)/m.exec(await survivor.kubectl(status))?.[1];
  const COPY = await until("the pod names a copy", namedCopy, TIMEOUT);
  assert.match(await survivor.kubectl(preview, { COPY }), /this is a dry run/);
  for (const pod of pods) assert(!(await pod.passes(readinessProbe)), `${pod.name} is ready without an operator`);
  assert.match(await survivor.kubectl(accept, { COPY }), /its ensemble continues from that copy/);
  await awaitReady(pods);
}

async function runPods(pods: readonly Pod[]): Promise<Report> {
  await Promise.all(pods.map((pod) => pod.create()));
  await awaitReady(pods);
  const clients = await Clients.start(pods.map((pod) => `${pod.dnsName}:${pod.port("client")}`));
  const lines: string[] = [];
  const step = async (title: string, action: (leader: Pod) => Promise<void>): Promise<void> => {
    await clients.awaitWrites(0);
    const leader = await leaderOf(pods);
    const began = performance.now();
    await action(leader);
    await awaitReady(pods);
    const ready = seconds(performance.now() - began);
    const { outage, longestWait } = await clients.awaitWrites(began);
    lines.push(`${title}: no write ${seconds(outage)}, slowest session ${seconds(longestWait)}, all ready ${ready}`);
  };

  await step("the leader's container is killed", async (leader) => {
    await leader.killContainer();
    await leader.startContainer();
  });
  await step("the leader's pod gets a new address", async (leader) => {
    await leader.delete();
    await leader.create();
  });
  let emptied: Pod | undefined;
  await step("the leader's pod loses its volume", async (leader) => {
    emptied = leader;
    await leader.killContainer();
    await leader.delete();
    leader.loseVolumes();
    await leader.create();
  });
  await step("the quorum needs the pod that lost its volume", async (leader) => {
    const absent = leader === emptied ? pods.find((pod) => pod !== emptied)! : leader;
    await absent.delete();
    await clients.awaitWrites(0);
    await absent.create();
  });
  await clients.stop();
  await clients.verify();

  const [last, ...others] = pods as [Pod, ...Pod[]];
  await Promise.all(others.map((pod) => pod.delete()));
  await until("a pod without a quorum is not ready", async () => !(await last.passes(readinessProbe)), TIMEOUT);
  assert(await last.passes(livenessProbe), "a pod without a quorum fails its liveness probe");
  await last.delete();
  const began = performance.now();
  await Promise.all(pods.map((pod) => pod.create()));
  await awaitReady(pods);
  lines.push(`all pods get new addresses: all ready ${seconds(performance.now() - began)}`);
  await clients.verify();

  await loseQuorum(pods, last);
  lines.push("two pods lose their volumes: they wait for accept-loss, and serve the third's data");
  return { lines, writes: (await clients.verify()).writes };
}

export async function work(store: string): Promise<Report> {
  await createBridge();
  const podman = new Podman(store);
  const records = startDns();
  const pods = Array.from({ length: SET.replicas }, (_, ordinal) => new Pod(SET, ordinal, podman, records));
  try {
    await runAlone(podman);
    return await runPods(pods);
  } catch (error) {
    for (const { name, log } of pods) console.error(`--- ${name}\n${log.slice(-LOG_TAIL_CHARACTERS)}`);
    throw error;
  } finally {
    // Their cgroups would outlive the namespaces.
    await podman.execute("rm", "--all", "--force", "--time=0");
  }
}
