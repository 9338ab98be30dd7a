/** To whom the AdminServer shows the paths of nodes. `.ci/full callers` repeats it with a real second host. */
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import https from "node:https";
import { text } from "node:stream/consumers";
import { describe, expect, test } from "vitest";
import { digestId } from "../../../core/auth/providers.ts";
import { Perms } from "../../../core/protocol/data.ts";
import { testWith } from "../../support/features.ts";
import { certificate, Site } from "../site.ts";
import { fromOtherHost, IS_REAL, prepareNetwork, pretend } from "./other-host.ts";
import type { Endpoint } from "./other-host.ts";

const SUPER = { authorization: "digest root:hunter3" };
const OWNER = { authorization: "digest app:secret" };
const WITH_PATHS = ["dump", "watches", "wchc", "watches_by_path", "wchp", "top?seconds=0"];
/** Only a private network namespace may bind every interface. An empty address is the default. */
const BINDS = IS_REAL ? ["", "0.0.0.0", "::"] : ["127.0.0.1"];

// Before the probe for IPv6, which needs the loopback interface.
await prepareNetwork();

/** A server with a watched ephemeral node below a private parent. */
async function start(bind = BINDS[0]!, ...lines: string[]) {
  const site = await new Site(
    "admin.serverPort=0",
    ...(bind === "" ? [] : [`admin.serverAddress=${bind}`]),
    "forceSync=no",
    `DigestAuthenticationProvider.superDigest=${digestId("root:hunter3", "SHA1")}`,
    ...lines,
  ).start();
  const zk = await site.connect({ auth: [{ scheme: "digest", auth: "app:secret" }] });
  const acl = [{ perms: Perms.ALL, scheme: "auth", id: "" }];
  await zk.create("/vault", "", { acl });
  await zk.create("/vault/token-4711", "", { mode: "ephemeral", acl });
  await zk.exists("/vault/token-4711", { watch() {} });
  const port = site.server.adminPort!;
  return { zk, acl, port, loopback: { host: "127.0.0.1", port } };
}

async function get(to: Endpoint & https.RequestOptions, command: string, headers = {}) {
  const path = command.startsWith("/") ? command : `/commands/${command}`;
  const request = (to.ca === undefined ? http : https).get({ ...to, path, headers, agent: false });
  const [response] = (await once(request, "response")) as [http.IncomingMessage];
  return { status: response.statusCode, body: await text(response) };
}

/** "shown" or "refused" if all commands with paths agree. */
async function outcome(to: Endpoint & https.RequestOptions, headers = {}) {
  const seen = new Set<string>();
  for (const command of WITH_PATHS) {
    const { status, body } = await get(to, command, headers);
    if (status === 200 && body.includes("token-4711")) seen.add("shown");
    else seen.add(status === 403 && !body.includes("vault") ? "refused" : `${command}: ${status} ${body}`);
  }
  return [...seen].join();
}

describe.each(BINDS)("with admin.serverAddress=%s", (bind) => {
  test("a loopback caller sees paths only with an allowed Host and without a proxy's header", async () => {
    const { loopback } = await start(bind, "admin.allowedHosts=proxy.example");
    for (const [headers, expected] of [
      [{}, "shown"],
      [{ host: "localhost:1" }, "shown"],
      [{ host: "[::1]" }, "shown"],
      [{ host: "proxy.example" }, "shown"],
      [{ authorization: "digest root:guess" }, "shown"],
      [{ host: "page.example" }, "refused"],
      [{ host: "localhost.page.example" }, "refused"],
      [{ host: "page.example", "x-forwarded-host": "localhost" }, "refused"],
      [{ forwarded: "for=127.0.0.1" }, "refused"],
      [{ "X-Forwarded-For": "127.0.0.1" }, "refused"],
      [{ "x-forwarded-for": "" }, "refused"],
      [{ via: "1.1 proxy", host: "proxy.example" }, "refused"],
      [{ via: "1.1 proxy", host: "page.example", ...SUPER }, "shown"],
    ] as const)
      expect(await outcome(loopback, headers), JSON.stringify(headers)).toBe(expected);
  });

  test("a page that rebinds its name to loopback sees no paths by default", async () => {
    expect(await outcome((await start(bind)).loopback, { host: "page.example" })).toBe("refused");
  });

  test.each(bind === "0.0.0.0" ? [4] : [4, 6])(
    "a caller on another host sees paths only as the super user, over IPv%i",
    async (family) => {
      const { zk, acl, port } = await start(bind);
      await zk.setACL("/", acl);
      const remote = await fromOtherHost(port, family);
      for (const headers of [
        {},
        { host: "localhost" },
        { host: "localhost", "x-forwarded-for": "127.0.0.1" },
        { authorization: "ip" },
        { authorization: "x509" },
        { authorization: "super" },
        { authorization: "digest root:guess" },
        OWNER,
      ])
        expect(await outcome(remote, headers), JSON.stringify(headers)).toBe("refused");
      expect(await outcome(remote, { ...SUPER, host: "zk1.example" })).toBe("shown");
    },
  );
});

testWith("IPv6 on loopback")("a caller on ::1, or on an IPv4-mapped loopback address, is local", async () => {
  expect(await outcome({ host: "::1", port: (await start(IS_REAL ? "::" : "::1")).port })).toBe("shown");
  expect(await outcome((await start(IS_REAL ? "::" : "::ffff:127.0.0.1")).loopback)).toBe("shown");
});

test.each(["127.0.0.6", "127.0.0.10", "::ffff:127.0.0.6"])(
  "a sidecar that calls from %s is not local",
  async (address) => {
    const { zk, port, loopback } = await start();
    expect(await outcome(loopback)).toBe("shown");
    const sidecar = pretend(port, address);
    expect(await outcome(sidecar)).toBe("refused");
    expect(await outcome(sidecar, SUPER)).toBe("shown");
    // The client port is on 127.0.0.1, so the sidecar's callers do not have the rights of its anonymous clients.
    await zk.delete("/vault/token-4711");
    await zk.delete("/vault");
    expect((await get(sidecar, "snapshot", { authorization: "digest any:one" })).body).toContain("client port");
  },
);

test("a caller on another host can use every other page and command, and none has a node's name", async () => {
  const { port, loopback } = await start();
  expect((await get(loopback, "monitor")).body).toContain("vault_write_per_namespace");
  const remote = await fromOtherHost(port);
  const listed = (await get(remote, "/commands")).body.match(/(?<=>)\w+(?=<\/a>)/g)!;
  const refused: string[] = [];
  for (const command of ["/", "/ready", ...listed]) {
    const { status, body } = await get(remote, command);
    expect(body, command).not.toContain("vault");
    if (status !== 200) refused.push(command);
  }
  expect(refused).toEqual(["dump", "restore", "shed_connections", "snapshot", "top", "watches", "watches_by_path"]);
  expect((await get(remote, "monitor")).body).toContain("znode_count");
  expect((await get(remote, "monitor", SUPER)).body).toContain("vault_write_per_namespace");
});

test("a refusal names its cause, and does not tell whether a node exists", async () => {
  const { port, loopback } = await start();
  const errorOf = async (...args: Parameters<typeof get>) => JSON.parse((await get(...args)).body).error as string;
  expect(await errorOf(loopback, "dump", { host: "page.example" })).toContain('the Host "page.example"');
  expect(await errorOf(loopback, "dump", { via: "1.1 proxy" })).toContain("the header Via");
  const remote = await fromOtherHost(port);
  expect(await errorOf(remote, "dump")).toMatch(/super user.*is not 127.0.0.1 or ::1.*monitoring\.md/);
  expect(await errorOf(remote, "dump", OWNER)).toContain("the credentials are not the super user's");
  expect(await get(remote, "top?path=/vault/guess")).toEqual(await get(remote, "top?path=/vault/token-4711"));
});

test("skipACL shows no paths to a caller on another host", async () => {
  expect(await outcome(await fromOtherHost((await start(BINDS[0], "skipACL=yes")).port), OWNER)).toBe("refused");
});

test("a caller on another host sees paths with the super user's certificate, and with no other", async () => {
  const { port } = await start(
    BINDS[0],
    "admin.forceHttps=true",
    "admin.needClientAuth=true",
    `ssl.quorum.keyStore.location=${certificate("server.pem")}`,
    `ssl.quorum.trustStore.location=${certificate("ca.pem")}`,
    `ssl.trustStore.location=${certificate("ca.pem")}`,
    "X509AuthenticationProvider.superUser=CN=localhost,O=Vivarium tests",
  );
  const remote = {
    ...(await fromOtherHost(port)),
    servername: "localhost",
    ca: fs.readFileSync(certificate("ca.pem")),
  };
  const outcomeFor = (name: string) => {
    const pem = fs.readFileSync(certificate(name));
    return outcome({ ...remote, key: pem, cert: pem }, { authorization: "x509" });
  };
  expect([await outcomeFor("server.pem"), await outcomeFor("client.pem")]).toEqual(["shown", "refused"]);
});

test("a caller on another host gets a backup with a private node only as its owner or the super user", async () => {
  const { zk, port } = await start();
  await zk.setACL("/", [
    { perms: Perms.ALL, scheme: "digest", id: digestId("made:up", "SHA1") },
    ...(await zk.getACL("/vault")).acl,
  ]);
  const remote = await fromOtherHost(port);
  const hasNode = async (headers: object) => (await get(remote, "snapshot", headers)).body.includes("token-4711");
  expect([await hasNode({ authorization: "digest made:up" }), await hasNode(OWNER), await hasNode(SUPER)]).toEqual([
    false,
    true,
    true,
  ]);
});
