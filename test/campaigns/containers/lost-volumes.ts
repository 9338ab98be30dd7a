/** The manual's compose file loses two of three members' volumes, and starts in each order. Runs under `runIsolated`. */
import assert from "node:assert/strict";
import { until } from "../../support/until.ts";
import { createBridge } from "../network/hosts.ts";
import { type Member, Project } from "./compose.ts";
import { IMAGE, manualsFile, read, up, write } from "./deployments.ts";
import { Podman } from "./podman.ts";

const TIMEOUT = 90_000;
/** Two empty members without `recoverFromBestCopy` elect a leader well within this time. */
const ELECTION_MS = 1500;
/** Member 0 has kept its data. */
const ORDERS = ["012", "021", "102", "201", "120", "210"];

const modesOf = (members: readonly Member[]) => Promise.all(members.map((member) => member.mode()));

/** A member that serves before the last one runs cannot have compared all copies. */
async function startInTurn(members: readonly Member[]): Promise<void> {
  const early = members.slice(0, -1);
  for (const member of early) member.start();
  for (const member of early) await until(`${member.name} listens`, () => member.listens(), TIMEOUT);
  const end = performance.now() + ELECTION_MS;
  await until(
    "the time for an election has passed",
    async () => {
      assert.deepEqual(await modesOf(early), [undefined, undefined], "two members serve without the third");
      return performance.now() > end;
    },
    TIMEOUT,
  );
  members.at(-1)!.start();
}

/** The survivor changes with `attempt`. In an odd attempt the containers start without waiting for each other. */
export async function work({ store, attempt }: { store: string; attempt: number }): Promise<string> {
  await createBridge();
  const podman = new Podman(store);
  const project = await Project.create(podman, IMAGE, manualsFile().services);
  const member = (index: number): Member => project.members[(index + attempt) % 3]!;
  try {
    await up(project);
    await write(project);
    await read(project);
    for (const order of ORDERS) {
      await project.down();
      await Promise.all([member(1).loseVolumes(), member(2).loseVolumes()]);
      const members = Array.from(order, (index) => member(Number(index)));
      if (attempt % 2 === 0) await startInTurn(members);
      else for (const each of members) each.start();
      // An empty ensemble would never get the node: the members would wait for an operator to choose a side.
      await until("all members serve", async () => (await modesOf(members)).every(Boolean), TIMEOUT);
      await read(project);
    }
    return `two members lose their volumes: the data of ${member(0).name} is served after each of ${ORDERS.length} start orders`;
  } catch (error) {
    for (const { name, container } of project.members) console.error(`--- ${name}\n${container.output.slice(-3000)}`);
    throw error;
  } finally {
    // Their cgroups would outlive the namespaces.
    await podman.execute("rm", "--all", "--force", "--time=0");
    await podman.execute("volume", "rm", "--all");
  }
}
