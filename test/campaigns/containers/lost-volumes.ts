/**
 * The manual's compose file loses two of three members' volumes, starts in each order, and is recovered by the runbook.
 * Runs under `runIsolated`.
 */
import assert from "node:assert/strict";
import { scriptOf } from "../../interop/support/deployment.ts";
import { LATER_VARIABLES } from "../../interop/support/samples.ts";
import { until } from "../../support/until.ts";
import { createBridge } from "../network/hosts.ts";
import { type Member, Project } from "./compose.ts";
import { IMAGE, manualsFile, read, up, write } from "./deployments.ts";
import { Podman } from "./podman.ts";

const TIMEOUT = 90_000;
/** Two empty members with the default settings elect a leader well within this time. */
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

/** Waits until each member gives the reason `name`. None may serve meanwhile. */
async function awaitWait(members: readonly Member[], name: string): Promise<void> {
  const allWait = async (): Promise<boolean> => {
    assert.deepEqual((await modesOf(members)).filter(Boolean), [], "a member serves without an operator");
    const reasons = await Promise.all(members.map((member) => member.reason()));
    return reasons.every((reason) => reason.includes(`\nName: ${name}\n`));
  };
  await until(`the members wait with ${name}`, allWait, TIMEOUT);
}

/** Runs the runbook's commands in the member's container, as the manual's page on containers says. */
async function acceptLoss(member: Member): Promise<void> {
  const copy = /^Command: .* --copy (\S+)/m.exec(await member.reason())![1]!;
  for (const step of ["previewLoss", "acceptLoss"] as const)
    await member.exec("env", `COPY=${copy}`, "sh", "-uc", scriptOf(step).replace("zoo.cfg", "/conf/zoo.cfg"));
}

/**
 * The survivor changes with `attempt`. In an odd attempt the containers start without waiting for each other, and have
 * the settings that the manual advises after the first startup. With those, they also lose all volumes.
 */
export async function work({ store, attempt }: { store: string; attempt: number }): Promise<string> {
  await createBridge();
  const podman = new Podman(store);
  const project = await Project.create(podman, IMAGE, manualsFile().services);
  const member = (index: number): Member => project.members[(index + attempt) % 3]!;
  const isOdd = attempt % 2 === 1;
  try {
    await up(project);
    await write(project);
    await read(project);
    if (isOdd) for (const each of project.members) each.setVariables(LATER_VARIABLES);
    for (const order of ORDERS) {
      await project.down();
      await Promise.all([member(1).loseVolumes(), member(2).loseVolumes()]);
      const members = Array.from(order, (index) => member(Number(index)));
      if (isOdd) for (const each of members) each.start();
      else await startInTurn(members);
      await awaitWait(members, "bestCopy");
      await acceptLoss(member(0));
      await until("all members serve", async () => (await modesOf(members)).every(Boolean), TIMEOUT);
      await read(project);
    }
    const line = `two members lose their volumes: after each of ${ORDERS.length} start orders, they wait for accept-loss, and serve the data of ${member(0).name}`;
    if (!isOdd) return line;
    await project.down();
    await Promise.all(project.members.map((each) => each.loseVolumes()));
    project.up();
    await awaitWait(project.members, "noData");
    return `${line}\nwith db.autocreate=false, all members lose their volumes: they wait`;
  } catch (error) {
    for (const { name, container } of project.members) console.error(`--- ${name}\n${container.output.slice(-3000)}`);
    throw error;
  } finally {
    // Their cgroups would outlive the namespaces.
    await podman.execute("rm", "--all", "--force", "--time=0");
    await podman.execute("volume", "rm", "--all");
  }
}
