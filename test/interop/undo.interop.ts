import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { formatSession } from "../../core/base/ids.ts";
import { runVivarium } from "../support/launch.ts";
import { fullTest } from "../support/size.ts";
import { undoDrill } from "../support/undo-drill.ts";
import { ClickHouse } from "./support/clickhouse.ts";
import { withClient } from "./support/deployment.ts";
import { Ensemble, QUICK } from "./support/ensemble.ts";

test.each(["vivarium", "apache"] as const)(
  "a subtree that was deleted under load comes back from the files of running %s servers, with every write",
  { timeout: 300_000 },
  async (kind) => {
    const ensemble = await Ensemble.start({
      kinds: [kind, kind, kind],
      proxied: false,
      config: { ...QUICK, syncLimit: 40, snapCount: 1500 },
    });
    onTestFinished(() => ensemble.close());
    const { clientPort, configFile } = ensemble.member(1);
    await undoDrill(`127.0.0.1:${clientPort}`, configFile, path.dirname(configFile));
  },
);

fullTest.each(["vivarium", "apache"] as const)(
  "a replicated table of ClickHouse stores every row after an undo on %s servers",
  { timeout: 300_000 },
  async (kind) => {
    const ensemble = await Ensemble.start({
      kinds: [kind, kind, kind],
      proxied: false,
      config: { ...QUICK, syncLimit: 40, maxSessionTimeout: 30_000 },
    });
    onTestFinished(() => ensemble.close());
    const member = ensemble.member(1);
    const house = await ClickHouse.prepare(member.clientPort);
    const insert = async (from: number) => {
      for (let n = from; n < from + 1000; n += 100)
        await house.query(`INSERT INTO t SELECT number + ${n} FROM numbers(100)`);
    };
    await house.start();
    await house.query("CREATE TABLE t (n UInt64) ENGINE = ReplicatedMergeTree('/tables/t', 'one') ORDER BY n");
    await house.writable();
    await insert(0);
    // The merged part covers all block numbers so far. A new part with one of those numbers would count as obsolete.
    await house.query("OPTIMIZE TABLE t PARTITION tuple() FINAL");
    await house.stop();
    const session = await withClient(member, async (zk) => {
      await zk.delete("/tables", { recursive: true });
      return formatSession(zk.session.id);
    });

    const options = { cwd: member.directory };
    const history = runVivarium(["data", "history", member.configFile, "/tables"]).stderr;
    const exporting = new RegExp(`vivarium (data export .* ${session} .*)`).exec(history)![1]!.split(" ");
    const importing = /vivarium shell (import .*)/.exec(runVivarium(exporting, options).stderr)![1]!.split(" ");
    expect(
      runVivarium(["shell", "-server", `127.0.0.1:${member.clientPort}`, ...importing, "-y"], options),
    ).toMatchObject({ status: 0 });

    await house.start();
    await house.writable();
    await insert(1000);
    expect(await house.query("SELECT count(), uniqExact(n) FROM t")).toBe("2000\t2000");
  },
);
