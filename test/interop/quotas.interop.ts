/** The shell's quota commands work on Apache's server, and every member of either kind enforces what they have made. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { fill, shellAt, testQuotaCommands, textAt } from "../cli/shell/quota-suite.ts";
import { Ensemble, QUICK } from "./support/ensemble.ts";
import { startServer } from "./support/servers.ts";

describe("on Apache's server", () => {
  let server;
  beforeAll(
    async () => void (server = await startServer("apache", { properties: { "zookeeper.enforceQuota": true } })),
  );
  afterAll(() => server?.stop());

  testQuotaCommands(() => server.address);
});

test("all members count and enforce a quota that one txn has made or completed, also after a restart", async () => {
  const ensemble = await Ensemble.start({
    kinds: ["apache", "vivarium", "vivarium"],
    config: { ...QUICK, enforceQuota: true },
  });
  onTestFinished(() => ensemble.close());
  const paths = ["/new", "/half"];
  const { zk, run } = await shellAt(ensemble.connectString);
  for (const path of [...paths, "/zookeeper/quota/half", "/zookeeper/quota/half/zookeeper_stats"])
    await zk.create(path);
  for (const path of paths) {
    await zk.create(`${path}/a`, "abc");
    expect(await run(`setquota -N 4 ${path}`)).toEqual([]);
  }
  await zk.close();

  const expectEnforced = async () => {
    // The leader comes first, because Apache's checks a write only against those that it has applied.
    for (const member of [await ensemble.awaitLeader(60_000), ...ensemble.members]) {
      const { zk } = await shellAt(`127.0.0.1:${member.clientPort}`);
      for (const path of paths) {
        expect(await fill(zk, path)).toBe(4);
        expect(await textAt(zk, `/zookeeper/quota${path}/zookeeper_stats`)).toBe("count=4,bytes=3");
      }
      await zk.close();
    }
  };
  await expectEnforced();
  await Promise.all(ensemble.members.map((member) => member.kill()));
  for (const member of ensemble.members) member.launch();
  await ensemble.awaitServing(60_000);
  await expectEnforced();
  expect(ensemble.alarms()).toEqual([]);
});
