/** `0.0.0.0` listens on both address families, as in Java. Every connection is made over loopback. */
import { expect } from "vitest";
import { freePort } from "../../../real/servers/free-port.ts";
import { testWith } from "../../support/features.ts";
import { isOpen } from "../loopback.ts";
import { eventually, PROMETHEUS, Site } from "../site.ts";

const test = testWith("IPv6 on loopback");

test.each([
  [{}, true],
  [{ JVMFLAGS: "-Djava.net.preferIPv4Stack=true" }, false],
])("with %j, each port at 0.0.0.0 is open on IPv4, and on IPv6: %s", async (env, hasIPv6) => {
  const ports = [await freePort(), await freePort(), await freePort(), await freePort(), await freePort()];
  const site = new Site(
    "standaloneEnabled=false",
    `server.1=0.0.0.0:${ports[0]}:${ports[1]}`,
    `clientPort=${ports[2]}`,
    "clientPortAddress=0.0.0.0",
    `admin.serverPort=${ports[3]}`,
    "admin.serverAddress=0.0.0.0",
    PROMETHEUS[0]!,
    `metricsProvider.httpPort=${ports[4]}`,
    "metricsProvider.httpHost=0.0.0.0",
  );
  await site.withId(1).start({ env });
  for (const port of ports) {
    await eventually(async () => expect(await isOpen(port)).toBe(true));
    expect(await isOpen(port, "::1")).toBe(hasIPv6);
  }
});

test("an IPv4 client of a port at 0.0.0.0 still matches an IPv4 ACL", async () => {
  const zk = await (await new Site("clientPortAddress=0.0.0.0").start()).connect();
  await zk.create("/a", "x", { acl: [{ perms: 31, scheme: "ip", id: "127.0.0.0/8" }] });
  expect(await zk.exists("/a")).not.toBeNull();
});
