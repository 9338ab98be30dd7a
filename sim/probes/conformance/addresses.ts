/** Moves all ports of each server in turn. The others must find it there, at once and after it has restarted. */
import { idOf } from "../../base/names.ts";
import { memberLine } from "../../ensemble/ensemble.ts";
import { PORT_NAMES } from "../../ensemble/ports.ts";
import { expectEqual, expectThat } from "../expect.ts";
import type { Testbed } from "./testbed.ts";
import { SETTLING } from "./testbed.ts";

export function probeAddresses(bed: Testbed): void {
  const { ensemble } = bed;
  const { names, voters } = ensemble;
  const config = (name: string): string =>
    bed.session(name).call({ op: "getData", path: "/zookeeper/config" }).string()!;
  // A server that joins with a provisional configuration must be able to tell that this one is newer.
  expectEqual("whether the configuration has version 0", config(bed.leader).endsWith("version=0"), false);
  for (const name of bed.shuffled(names)) {
    const joining = memberLine(idOf(name), voters.includes(name), PORT_NAMES);
    bed.admin(bed.leader).send({ op: "reconfig", joining });
    bed.host.wait(SETTLING);
    bed.awaitServing();
    for (const other of names) expectThat(`${other} has ${joining}`, config(other).includes(joining));
  }
  for (const name of names) {
    bed.stop(name);
    bed.awaitServing(names.filter((other) => other !== name));
    ensemble.start(name);
    bed.awaitServing();
  }
}
