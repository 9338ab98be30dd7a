import { createHash } from "node:crypto";
import path from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { runVivarium } from "../support/launch.ts";
import { fullOnly, fullTest } from "../support/size.ts";
import { printedImport, undoDrill } from "../support/undo-drill.ts";
import { ClickHouse } from "./support/clickhouse.ts";
import { withClient } from "./support/deployment.ts";
import { Ensemble, QUICK } from "./support/ensemble.ts";
import { Process } from "./support/processes.ts";
import { repositoryPath } from "./support/servers.ts";

test.each([...fullOnly("vivarium"), "apache"] as const)(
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
  "kazoo's recipes keep running on %s servers, while a wrong setAcl -R and a wrong deleteall are undone",
  { timeout: 300_000 },
  async (kind) => {
    const config = { ...QUICK, syncLimit: 40, maxSessionTimeout: 30_000 };
    const ensemble = await Ensemble.start({ kinds: [kind, kind, kind], proxied: false, config });
    onTestFinished(() => ensemble.close());
    const { clientPort, configFile, directory } = ensemble.member(1);
    const hosts = `127.0.0.1:${clientPort}`;
    const app = new Process("/usr/bin/python3", [repositoryPath("test/interop/clients/undo_app.py"), hosts]);
    onTestFinished(async () => void (await app.stop()));
    const answers = () => app.output.match(/(?<=^= ).*\n/gm) ?? [];
    const ask = async (expression) => {
      const { length } = answers();
      app.child.stdin.write(`${expression}\n`);
      return JSON.parse(await vi.waitUntil(() => answers()[length], { timeout: 60_000 }));
    };
    const shell = (...lines) =>
      runVivarium(["shell", "-server", hosts], { input: ["addauth digest app:pw", ...lines, ""].join("\n") });
    const mistake = (...lines) =>
      BigInt(/ephemeralOwner = (\S+)/.exec(shell("create -e /me", "stat /me", ...lines).stdout)[1]);
    const undo = (session, more = "") =>
      shell("addauth digest ops:pw", `${printedImport(configFile, "/app", session, directory).join(" ")} -y ${more}`);
    const counters = '[zk.Counter("/app/" + name).value for name in ("read", "written")]';
    expect(await ask(counters)).toEqual([5000, 5000]);

    const ops = `digest:ops:${createHash("sha1").update("ops:pw").digest("base64")}:cdrwa`;
    expect(undo(mistake("addauth digest ops:pw", `setAcl -R /app ${ops}`))).toMatchObject({ status: 0 });
    expect(await ask(`[${counters}, list(zk.Party("/app/party"))]`)).toEqual([[5000, 5000], ["one"]]);

    // A job that is put during a deletion makes that fail before its end.
    const session = mistake("deleteall /app/read", "deleteall /app/written", "deleteall /app");
    expect(await ask(`[${counters}, (zk.Counter("/app/written") + 1).value]`)).toEqual([[0, 0], 1]);
    expect(undo(session, "-skip newer")).toMatchObject({
      status: 0,
      stderr: expect.stringMatching(/Kept 1 node \(\/app\/written\).* -data /),
    });
    expect(await ask(counters)).toEqual([5000, 1]);
    const [taken, given] = await ask("drain()");
    expect(taken).toEqual(given);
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
      return zk.session.id;
    });

    const options = { cwd: member.directory };
    const importing = printedImport(member.configFile, "/tables", session, member.directory);
    expect(
      runVivarium(["shell", "-server", `127.0.0.1:${member.clientPort}`, ...importing, "-y"], options),
    ).toMatchObject({ status: 0 });

    await house.start();
    await house.writable();
    await insert(1000);
    expect(await house.query("SELECT count(), uniqExact(n) FROM t")).toBe("2000\t2000");
  },
);
