/** DIGEST-MD5 from a JAAS file, on real servers. test/interop/sasl.interop.ts has other clients and Kerberos. */
import net from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { CREATOR_ALL_ACL } from "../../../core/protocol/data.ts";
import { DigestService, initiateDigest } from "../../../core/protocol/digest-md5.ts";
import { STEP_PENDING } from "../../../core/protocol/sasl.ts";
import type { SaslExchange } from "../../../core/protocol/sasl.ts";
import { readConfigFile } from "../../../net/config/file.ts";
import { DIGEST_TOOLS } from "../../../net/sasl/digest-tools.ts";
import { startServer } from "../../../net/server.ts";
import { eventually, JAAS, QUORUM_SASL, SASL_PROVIDER, shell, Site, startThree } from "../site.ts";

const BOB = { username: "bob", password: "hunter2é" };
const jaas = () => `java.security.auth.login.config=${new Site().write("jaas.conf", JAAS)}`;

test("ACLs are enforced by SASL identity, through a follower of an ensemble that requires SASL", async () => {
  const site = (await startThree(jaas(), SASL_PROVIDER, "superUser=admin", ...QUORUM_SASL))[1]!;
  const bob = await site.connect({ sasl: BOB });
  await bob.create("/a", "private", { acl: CREATOR_ALL_ACL });
  await expect((await site.connect()).getData("/a")).rejects.toMatchObject({ code: "NOAUTH" });
  for (const sasl of [
    { ...BOB, password: "hunter9" },
    { username: "eve", password: "" },
  ])
    await expect(site.connect({ sasl })).rejects.toMatchObject({ code: "AUTHFAILED" });
  const admin = await site.connect({ sasl: { username: "admin", password: "hunter3" } });
  expect((await admin.getACL("/a")).acl).toEqual([{ perms: 31, scheme: "sasl", id: "bob" }]);
  expect(await shell(`127.0.0.1:${site.server.clientPort}`, "get /a", { CLIENT_JVMFLAGS: `"-D${jaas()}"` })).toContain(
    "private",
  );
  expect(site.log).not.toContain("hunter");
});

test("a SASL response recorded on one connection is refused when replayed on another", async () => {
  const site = await new Site(jaas()).start();
  let recorded: Uint8Array | undefined;
  const login = () =>
    site.connect({
      *saslMechanism() {
        const exchange = initiateDigest(DigestService.client, BOB, DIGEST_TOOLS);
        const challenge = yield exchange.next().value as Uint8Array;
        yield (recorded ??= exchange.next(challenge).value as Uint8Array);
        return { ok: true, user: "bob" };
      },
    });
  const zk = await login();
  await expect(login()).rejects.toMatchObject({ code: "AUTHFAILED" });
  expect(site.log).toContain("for another challenge");
  expect(await zk.getChildren("/")).toEqual(["zookeeper"]);
});

test("requests wait behind a pending SASL step, and closing the connection frees that step", async () => {
  const logins: { ready: boolean; released: boolean }[] = [];
  function* sasl(): SaslExchange {
    const login = { ready: false, released: false };
    logins.push(login);
    try {
      while (!login.ready) yield STEP_PENDING;
      return { ok: true, user: "bob" };
    } finally {
      login.released = true;
    }
  }
  const site = new Site(SASL_PROVIDER);
  const config = readConfigFile(site.file);
  site.server = await startServer({ ...config, server: { ...config.server, auth: { ...config.server.auth, sasl } } });
  onTestFinished(async () => void (await site.server.kill()));
  // A connect request, a SASL request and whoAmI, in one write.
  const words = [44, 0, 0, 0, 30_000, 0, 0, 16, 0, 0, 0, 0, 12, 1, 102, 0, 8, 2, 107];
  const requests = Buffer.from(new Uint32Array(words).buffer).swap32();
  const pipeline = async (count: number) => {
    const socket = net.connect(site.server.clientPort!, "127.0.0.1").on("error", () => {});
    onTestFinished(() => void socket.destroy());
    socket.write(requests);
    await eventually(() => expect(logins).toHaveLength(count));
    return socket;
  };
  let received = "";
  (await pipeline(1)).on("data", (bytes) => (received += String(bytes)));
  (await pipeline(2)).destroy();
  await eventually(() => expect(logins[1]!.released).toBe(true));
  expect(await (await site.connect()).getChildren("/")).toEqual(["zookeeper"]);
  logins[0]!.ready = true;
  await eventually(() => expect(received).toContain("bob"));
});

test("sessionRequireClientSASLAuth serves only clients that log in", async () => {
  const site = await new Site(jaas(), "sessionRequireClientSASLAuth=true").start();
  await expect((await site.connect()).getData("/")).rejects.toMatchObject({ code: "SESSIONCLOSEDREQUIRESASLAUTH" });
  await (await site.connect({ sasl: BOB })).getData("/");
});

test("without a JAAS file, a SASL provider gets a warning, and requiring SASL fails the start", async () => {
  const site = await new Site(SASL_PROVIDER).start();
  expect(site.log).toContain("no client can log in with SASL");
  await expect(site.connect({ sasl: BOB })).rejects.toThrow("does not offer DIGEST-MD5");
  await expect(new Site("sessionRequireClientSASLAuth=true").start()).rejects.toThrow("no client can log in");
  await expect(startThree(...QUORUM_SASL)).rejects.toThrow("needs a JAAS file");
  await expect(startThree(jaas(), "fips-mode=true", ...QUORUM_SASL)).rejects.toThrow("forbids the DIGEST-MD5 login");
});
