/** Debian's Prometheus scrapes our servers, and our AdminServer is compared with Apache's. */
import { readFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { connect } from "../../net/client/client.ts";
import { COMMANDS } from "../../net/http/commands.ts";
import { ADMIN, eventually, PROMETHEUS, Site, startThree } from "../net/site.ts";
import { freePort, Process } from "./support/processes.ts";
import { classPathWith, repositoryPath } from "./support/servers.ts";

/** Those in the alerts of Apache's monitoring guide, except the JVM's heap. */
const ALERTED =
  "znode_count num_alive_connections approximate_data_size watch_count election_time_count open_file_descriptor_count fsynctime_sum snapshottime_sum avg_latency";

test("Prometheus scrapes three servers, and the alert fires when the quorum is lost", async () => {
  const sites = await startThree(...PROMETHEUS);
  const leader = sites[0]!;
  const address = `127.0.0.1:${await freePort()}`;
  const config = leader.write(
    "prometheus.yml",
    JSON.stringify({
      global: { scrape_interval: "1s", evaluation_interval: "1s" },
      rule_files: [
        leader.write(
          "alerts.yml",
          readFileSync(repositoryPath("deploy/alerts.yml"), "utf8").replace("for: 30s", "for: 1s"),
        ),
      ],
      scrape_configs: [
        {
          job_name: "zookeeper",
          static_configs: [{ targets: sites.map(({ server }) => `127.0.0.1:${server.metricsPort}`) }],
        },
      ],
    }),
  );
  const prometheus = new Process("prometheus", [
    `--config.file=${config}`,
    `--storage.tsdb.path=${leader.path("tsdb")}`,
    `--web.listen-address=${address}`,
  ]);
  onTestFinished(async () => void (await prometheus.stop("SIGKILL")));
  const expectSeries = (query: string, count: number) =>
    eventually(async () => {
      const response = await fetch(`http://${address}/api/v1/query?query=${encodeURIComponent(query)}`);
      expect(JSON.parse(await response.text()).data.result, query).toHaveLength(count);
    });
  await (await leader.connect()).create("/a", "");
  for (const query of [...ALERTED.split(" "), 'fsynctime{quantile="0.99"} >= 0', "event_loop_lag_ms_count > 0"])
    await expectSeries(query, 3);
  for (const gauge of ["waiting", "two_ensembles", "kept_files_bytes"]) await expectSeries(`${gauge} == 0`, 3);
  const firing = 'ALERTS{alertname="ZooKeeperQuorumLost",alertstate="firing"}';
  await expectSeries(firing, 0);
  await Promise.all(sites.slice(1).map(({ server }) => server.kill()));
  await expectSeries(firing, 1);
  await expectSeries('ALERTS{alertname="ZooKeeperMemberWaits"}', 1);
  await expectSeries("up == 1", 1);
});

/** Field names and types. Ids as keys count as one name. */
function shape(value: unknown, path = ""): string[] {
  if (typeof value !== "object" || value === null) return [`${path}: ${value === null ? "null" : typeof value}`];
  return Object.entries(value).flatMap(([key, item]) => shape(item, `${path}.${key.replace(/^-?\d+$/, "N")}`));
}

test("Apache's server starts from our backup, and our AdminServer commands have all of Apache's fields", async () => {
  const [ours, theirs] = [new Site(...ADMIN), new Site(...ADMIN)];
  for (const site of [ours, theirs])
    site
      .add("standaloneEnabled=false", `server.1=127.0.0.1:${await freePort()}:${await freePort()}`)
      .write("data/myid", "1");
  const zk = await (await ours.start()).connect();
  await zk.create("/saved", "");
  const backup = await ours.http("snapshot", { headers: { authorization: "ip" } });
  theirs.write(
    `data/version-2/snapshot.${backup.headers.get("last_zxid")!.slice(2)}`,
    Buffer.from(await backup.arrayBuffer()),
  );
  const [clientPort, adminPort] = [await freePort(), await freePort()];
  theirs.add(`clientPort=${clientPort}`, `admin.serverPort=${adminPort}`);
  const jars = "jetty9-server jetty9-servlet jetty9-util jetty9-http jetty9-io jetty9-security servlet-api".split(" ");
  const apache = new Process("java", [
    "-Xmx256m",
    "-XX:TieredStopAtLevel=1",
    "-cp",
    classPathWith(...jars.map((jar) => `/usr/share/java/${jar}.jar`)),
    "org.apache.zookeeper.server.quorum.QuorumPeerMain",
    theirs.file,
  ]);
  onTestFinished(async () => void (await apache.stop("SIGKILL")));
  const other = await connect(`127.0.0.1:${clientPort}`, { connectTimeout: 60_000 });
  onTestFinished(() => other.close());
  expect(await other.exists("/saved")).toEqual(await zk.exists("/saved"));
  for (const client of [zk, other])
    await client.getData(await client.create("/e", "", { mode: "ephemeral" }), { watch() {} });
  // The keys of the other two describe the JVM and its threads.
  for (const name of [
    ...COMMANDS.flatMap(({ names }) => (/monitor|system_prop/.test(names[0]!) ? [] : names)),
    "unknown",
  ]) {
    const present = shape(await (await ours.http(name)).json());
    const wanted = shape(await (await fetch(`http://127.0.0.1:${adminPort}/commands/${name}`)).json());
    // We send no ICMP probes, and an Apache member has no initial configuration.
    const excepted = /reachable|initial_configuration: null/;
    expect
      .soft(
        wanted.filter((field) => !excepted.test(field) && !present.includes(field)),
        name,
      )
      .toEqual([]);
  }
});
