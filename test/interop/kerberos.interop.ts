/** Kerberos when the KDC or the helper process fails, and the realm that `DEFAULT` means. */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { connect } from "../../net/client/client.ts";
import { eventually, NO_WAIT, QUORUM_SASL, SASL_PROVIDER, Site, threeSites } from "../net/site.ts";
import { startKdc } from "./support/kdc.ts";
import { fourLetterWord, freePort, Process, temporaryDirectory } from "./support/processes.ts";
import { repositoryPath } from "./support/servers.ts";

const kdc = await startKdc(["bob", "eve", "zookeeper/127.0.0.1"]);
afterAll(() => kdc.process.stop());
process.env["KRB5_CONFIG"] = kdc.krb5Config;

const LOGIN = `com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="${kdc.keyTab}" principal="zookeeper/127.0.0.1@EXAMPLE.TEST";`;
const jaasFile = join(temporaryDirectory("jaas"), "jaas.conf");
writeFileSync(jaasFile, ["Server", "QuorumServer", "QuorumLearner"].map((name) => `${name} { ${LOGIN} };`).join("\n"));
const JAAS = [`java.security.auth.login.config=${jaasFile}`, SASL_PROVIDER];
const as = (principal: string) => ({ kerberos: { principal, keyTab: kdc.keyTab } });

function silenceKdc(): () => void {
  const resume = (): void => void kdc.process.child.kill("SIGCONT");
  kdc.process.child.kill("SIGSTOP");
  onTestFinished(resume);
  return resume;
}

async function serve(site: Site, env: Record<string, string> = {}) {
  const port = await freePort();
  site.add(`clientPort=${port}`);
  const server = new Process(process.execPath, [repositoryPath("dist/cli/main.js"), "serve", site.file], { env });
  onTestFinished(async () => void (await server.stop()));
  await eventually(async () => expect(await fourLetterWord(port, "ruok")).toBe("imok"));
  return { server, port };
}

function helperOf({ child }: Process): number {
  return Number(execFileSync("pgrep", ["-P", String(child.pid)], { encoding: "utf8" }));
}

function isRunning(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, "utf8"));
  } catch {
    return false;
  }
}

async function idOf(port: number, principal: string): Promise<string> {
  const zk = await connect(`127.0.0.1:${port}`, as(principal));
  const ids = JSON.stringify(await zk.whoAmI());
  await zk.close();
  return ids;
}

test("members waiting for a silent KDC stay responsive, obey SIGTERM, and elect a leader once it is back", async () => {
  const resume = silenceKdc();
  const lines = [...JAAS, ...QUORUM_SASL, "quorum.auth.kerberos.servicePrincipal=zookeeper/_HOST", "tickTime=400"];
  const members = await Promise.all((await threeSites([...lines, NO_WAIT])).map((site) => serve(site)));
  const { server, port } = members[2]!;
  await eventually(() => expect(server.output).toContain("check that the KDC answers"));
  expect(await fourLetterWord(port, "ruok")).toBe("imok");
  const helper = helperOf(server);
  server.child.kill("SIGTERM");
  await expect.poll(() => server.child.exitCode, { timeout: 10_000 }).toBe(0);
  await expect.poll(() => isRunning(helper), { timeout: 10_000 }).toBe(false);
  resume();
  await eventually(async () => expect(await fourLetterWord(members[0]!.port, "srvr")).toContain("Mode: "));
});

test("a client that waits for a silent KDC times out, and delays no login with a cached ticket", async () => {
  const site = await new Site(...JAAS).start();
  await site.connect(as("bob"));
  silenceKdc();
  const waiting = site.connect({ ...as("eve"), connectTimeout: 5000 }).catch((error: Error) => error);
  expect(await Promise.race([idOf(site.server.clientPort!, "bob"), waiting])).toContain("bob@EXAMPLE.TEST");
  expect(await waiting).toMatchObject({ code: "CONNECTIONLOSS", message: expect.stringContaining("KDC") });
});

test("the Kerberos helper process is restarted if it is killed", async () => {
  const { server, port } = await serve(new Site(...JAAS));
  expect(await idOf(port, "bob")).toContain("bob@");
  const helper = helperOf(server);
  process.kill(helper, "SIGKILL");
  await eventually(async () => expect(await idOf(port, "bob")).toContain("bob@"));
  expect(helperOf(server)).not.toBe(helper);
});

test.each([
  ["default_realm = EXAMPLE.TEST", '"bob"'],
  ["default_realm = OTHER.TEST", '"bob@EXAMPLE.TEST"'],
  ["", '"bob@EXAMPLE.TEST"'],
])("auth_to_local DEFAULT strips only the default realm, not the server's: %j", async (line, id) => {
  const site = new Site(...JAAS, "kerberos.removeRealmFromPrincipal=true");
  const config = readFileSync(kdc.krb5Config, "utf8").replace("default_realm = EXAMPLE.TEST", line);
  const { port } = await serve(site, { KRB5_CONFIG: site.write("krb5.conf", config) });
  expect(await idOf(port, "bob")).toContain(id);
});

test("a client that finds its server through an SRV record logs in to that host's principal", async () => {
  const { server } = await new Site(...JAAS).start();
  const resolveSrv = async () => [{ name: "127.0.0.1", port: server.clientPort, priority: 0, weight: 1 }];
  await using zk = await connect("dns-srv://_zookeeper._tcp.example.test", { ...as("bob"), resolveSrv });
  expect(await zk.whoAmI()).toContainEqual({ scheme: "sasl", user: "bob@EXAMPLE.TEST" });
});
