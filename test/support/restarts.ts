/** The last step of a test of a restore or a seed: what the members serve must outlive the restart of each. */
import { expect } from "vitest";
import { connect } from "../../net/client/client.ts";
import { leaderFirst } from "../net/site.ts";

/** Leaves out ephemeral nodes, whose sessions may expire meanwhile. */
async function treeAt(port, auth) {
  await using zk = await connect(`127.0.0.1:${port}`, { auth, retry: true, connectTimeout: 60_000 });
  await zk.sync("/");
  const read = async (path) => {
    const [{ data, stat }, names] = await Promise.all([zk.getData(path, { encoding: "utf8" }), zk.getChildren(path)]);
    const paths = names.map((name) => `${path === "/" ? "" : path}/${name}`).filter((each) => each !== "/zookeeper");
    const below = await Promise.all(paths.toSorted().map(read));
    return stat.ephemeralOwner === 0n ? [`${path} ${stat.mzxid} ${stat.aversion} ${data}`, ...below.flat()] : [];
  };
  return await read("/");
}

/** `restart` resolves when all members serve again. */
export async function expectLasting(members, portOf, restart, auth = []) {
  const expected = await treeAt(portOf(members[0]), auth);
  for (const member of members) await restart(member);
  for (const member of members) expect(await treeAt(portOf(member), auth)).toEqual(expected);
}

/** For servers in this process. */
export function expectLastingAtSites(sites, auth) {
  const restart = async (site) => {
    await site.server.kill();
    await site.start();
    if (sites.length > 1) await leaderFirst(sites);
  };
  return expectLasting(sites, ({ server }) => server.clientPort, restart, auth);
}

/** For an ensemble of processes. */
export function expectLastingInEnsemble(ensemble, members = ensemble.members) {
  const restart = async (member) => {
    await ensemble.restart(member);
    await ensemble.awaitServing(120_000, members);
  };
  return expectLasting(members, ({ clientPort }) => clientPort, restart);
}
