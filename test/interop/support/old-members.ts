/** Real members on the data of test/support/old-data.ts. */
import { connect } from "../../../net/connect.ts";
import type { Age } from "../../support/old-data.ts";
import { BUSY_NODE, writeOldData } from "../../support/old-data.ts";
import { until } from "../../support/until.ts";
import type { Ensemble, Member } from "./ensemble.ts";

/** More than a leader keeps in memory. */
const MISSED_WRITES = 700;

/** A value of `mntr`. */
export async function metric(member: Member, name: string): Promise<number> {
  const read = async () => new RegExp(`^zk_${name}\\t(.*)$`, "m").exec((await member.word("mntr")) ?? "")?.[1];
  return Number(await until(`member ${member.id} reports ${name}`, read, 30_000));
}

/** Makes at least `writes` writes. */
export async function overwriteBusyNode({ clientPort }: Member, writes = MISSED_WRITES): Promise<void> {
  const zk = await connect(`127.0.0.1:${clientPort}`);
  try {
    for (let done = 0; done < writes; done += MISSED_WRITES)
      await Promise.all(Array.from({ length: MISSED_WRITES }, () => zk.setData(BUSY_NODE, "new")));
  } finally {
    await zk.close();
  }
}

/** Gives all members old data, and starts all but the first. Returns that one, which is due for a SNAP. */
export async function leaveBehind(ensemble: Ensemble, age: Age) {
  const [member, ...others] = ensemble.members;
  const logged = writeOldData(member.dataDir, age);
  for (const other of others) {
    writeOldData(other.dataDir, age);
    other.launch();
  }
  await ensemble.awaitServing(60_000, others);
  const leader = await ensemble.awaitLeader(60_000);
  await overwriteBusyNode(leader);
  return { member, leader, ...logged };
}
