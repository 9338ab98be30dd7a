/** DIGEST-MD5 and Kerberos with Apache's client and server, and with kazoo. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { connect } from "../../net/client/client.ts";
import { eventually, JAAS, QUORUM_SASL, SASL_PROVIDER, shell, Site, threeSites } from "../net/site.ts";
import { Ensemble, QUICK } from "./support/ensemble.ts";
import { startKdc } from "./support/kdc.ts";
import { run, temporaryDirectory } from "./support/processes.ts";
import { classPathWith, repositoryPath } from "./support/servers.ts";
import { fullOnly } from "../support/size.ts";

const kdc = await startKdc(["bob", "zookeeper/localhost", "zk/127.0.0.1"]);
afterAll(() => kdc.process.stop());

const kerberos = (learner: string) =>
  Object.entries({ Server: "zookeeper/localhost", Client: "bob", QuorumServer: "zk/127.0.0.1", QuorumLearner: learner })
    .map(
      ([section, name]) =>
        `${section} { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab="${kdc.keyTab}" principal="${name}@EXAMPLE.TEST"; };`,
    )
    .join("\n");
const QUORUM = [...QUORUM_SASL, "quorum.auth.kerberos.servicePrincipal=zk/_HOST"];

function properties(jaas: string) {
  const file = join(temporaryDirectory("jaas"), "jaas.conf");
  writeFileSync(file, jaas);
  return [`java.security.auth.login.config=${file}`, `java.security.krb5.conf=${kdc.krb5Config}`];
}

test.each([
  ...fullOnly({ jaas: JAAS, user: "bob", kazoo: { mechanism: "DIGEST-MD5", username: "bob", password: "hunter2é" } }),
  { jaas: kerberos("zk/127.0.0.1"), user: "bob@EXAMPLE.TEST", kazoo: { mechanism: "GSSAPI" } },
])(
  "$kazoo.mechanism: a mixed ensemble forms under either leader, and clients log in",
  async ({ jaas, user, kazoo }) => {
    const lines = properties(jaas);
    const flags = [
      ...lines.map((line) => `-D${line}`),
      "-Dzookeeper.fips-mode=false",
      "-Dzookeeper.server.principal=zookeeper/localhost",
      "-XX:TieredStopAtLevel=1",
      "-Xmx256m",
    ];
    const config = {
      ...QUICK,
      syncLimit: 20,
      ...Object.fromEntries([...lines, ...QUORUM, SASL_PROVIDER].map((line) => line.split("="))),
    };
    const ensemble = await Ensemble.start({
      kinds: ["vivarium", "apache", "vivarium"],
      absent: [3],
      proxied: false,
      config,
      javaFlags: flags,
    });
    onTestFinished(() => ensemble.close());
    const [ours, apache, third] = ensemble.members;
    expect((await ensemble.awaitLeader(60_000)).kind).toBe("apache");

    const server = `localhost:${ours!.clientPort}`;
    const java = await run("java", [
      ...flags,
      "-cp",
      classPathWith(),
      "org.apache.zookeeper.ZooKeeperMain",
      "-server",
      `127.0.0.1:${ours!.clientPort}`,
      "create",
      "/java",
      "",
      "auth::cdrwa",
    ]);
    expect(java.output).toContain("Created /java");
    const env = { KRB5_CONFIG: kdc.krb5Config, KRB5CCNAME: kdc.ticketCache };
    const python = await run(
      "/usr/bin/python3",
      [repositoryPath("test/interop/clients/sasl_login.py"), server, JSON.stringify(kazoo)],
      { env },
    );
    expect(python.output).toContain(`sasl:${user}\n`);

    third!.launch();
    await apache!.kill();
    expect((await ensemble.awaitLeader(60_000)).kind).toBe("vivarium");
    apache!.launch();
    await ensemble.awaitServing(60_000);
    for (const member of [apache!, third!]) {
      expect(
        await shell(`127.0.0.1:${member.clientPort}`, "getAcl /java", { CLIENT_JVMFLAGS: flags.join(" ") }),
      ).toContain(`'sasl,'${user}\n`);
    }
  },
);

test("our client logs in with a Kerberos ticket cache; another service's ticket or a password is refused", async () => {
  const site = await new Site(
    ...properties(kerberos("bob")),
    SASL_PROVIDER,
    "kerberos.removeRealmFromPrincipal=true",
  ).start();
  const { ticketCache } = kdc;
  await expect(site.connect({ kerberos: { ticketCache, service: "zk/_HOST" } })).rejects.toMatchObject({
    code: "AUTHFAILED",
  });
  await expect(site.connect({ sasl: { username: "bob", password: "" } })).rejects.toMatchObject({ code: "AUTHFAILED" });
  const zk = await connect(`localhost:${site.server.clientPort}`, { kerberos: { ticketCache } });
  expect(JSON.stringify(await zk.whoAmI())).toContain('"bob"');
  await zk.close();
});

test("an ordinary user of the realm cannot join the quorum", async () => {
  const [site] = await Promise.all(
    (await threeSites([...properties(kerberos("bob")), ...QUORUM])).map((each) => each.start()),
  );
  await eventually(() =>
    expect(site!.log).toMatch(/does not name the host of a member|rejected this server's credentials/),
  );
  expect(await site!.word("srvr")).toContain("not currently serving");
});

test("a server does not start if its key is missing from the keytab", async () => {
  await expect(new Site(...properties(kerberos("bob").replace("zookeeper/", "other/"))).start()).rejects.toThrow(
    /section Server: .*other\/localhost/,
  );
});
