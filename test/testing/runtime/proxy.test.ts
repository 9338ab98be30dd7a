/** The kit's `connect` through a simulated process. */
import net from "node:net";
import { expect, test } from "vitest";
import { simulate } from "../../../testing/index.ts";
import { failureOf, ONCE } from "../failure.ts";

const listen = () =>
  net
    .createServer((near) => {
      const far = net.connect(2181, "server1");
      for (const socket of [near, far]) socket.on("error", () => {});
      near.pipe(far).pipe(near);
    })
    .listen(4000);

test.each(["proxy:4000", "zk.example.com:4000", "localhost:4000"])("connect reaches a proxy at %s", async (hosts) => {
  await simulate({ ...ONCE, servers: 1, strict: true, names: { "zk.example.com": "proxy" } }, async (world) => {
    world.process("proxy", listen, { daemon: true });
    await world.process("ann", async ({ connect }) => {
      if (hosts.startsWith("localhost")) await new Promise((resolve) => listen().on("listening", resolve));
      await (await connect({ hosts })).create("/a");
    }).done;
    expect(world.tree().has("/a")).toBe(true);
  });
});

test("connect says why it cannot reach a proxy that starts after the call", async () => {
  const run = simulate({ ...ONCE, servers: 1 }, async (world) => {
    world.process("ann", ({ connect }) => connect({ hosts: "proxy:4000", connectTimeout: 5000 }));
    await world.sleep(10);
    world.process("proxy", listen, { daemon: true });
  });
  expect((await failureOf(run)).message).toContain("The kit's connect cannot reach proxy:4000");
});
