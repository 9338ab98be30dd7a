/** HTTP/2 and gRPC between simulated processes. */
import { once } from "node:events";
import http2 from "node:http2";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import type * as Grpc from "@grpc/grpc-js";
import { expect, test } from "vitest";
import type { World } from "../../../testing/index.ts";
import { simulate } from "../../../testing/index.ts";
import { failureOf, ONCE } from "../failure.ts";

test("HTTP/2 requests, pings and timeouts use virtual time, and a crash closes the HTTP/2 session", () =>
  simulate({ ...ONCE, strict: true, faultPeriod: 1000 }, async (world) => {
    const api = () =>
      http2.createServer((request, response) => void (request.url === "/" && request.pipe(response))).listen(80);
    await world.process("api", api, { daemon: true }).done;
    const session = http2.connect("http://api").on("error", () => {});
    const request = session.request({ ":method": "POST", ":path": "/" }).end("x".repeat(200_000));
    expect((await once(request, "response"))[0].date).toContain("2024");
    expect(await text(request)).toHaveLength(200_000);
    world.pause("api", 300);
    expect(await new Promise((resolve) => session.ping((_, lasted) => resolve(Math.round(lasted / 10))))).toBe(30);
    const mute = session.request({ ":path": "/mute" }).on("error", () => {});
    await new Promise<void>((resolve) => mute.setTimeout(100, resolve));
    world.crash("api", 100);
    await new Promise((resolve) => session.once("close", resolve));
  }));

test("HTTP/2 over TLS is refused in a simulation", async () => {
  const { message } = await failureOf(simulate(ONCE, () => http2.connect("https://server1")));
  expect(message).toContain("HTTP/2 over TLS, which is not simulated");
});

const encode = (message: string) => Buffer.from(message);
const codec = {
  requestSerialize: encode,
  requestDeserialize: String,
  responseSerialize: encode,
  responseDeserialize: String,
};
const SERVICE = { next: { path: "/Counter/Next", requestStream: false, responseStream: false, ...codec } };

function counter(world: World) {
  let count = 0;
  world.process(
    "counter",
    async ({ load }) => {
      const { Server, ServerCredentials } = await load<typeof Grpc>("@grpc/grpc-js");
      const server = new Server();
      server.addService(SERVICE, {
        next: (_: unknown, reply: Grpc.sendUnaryData<string>) => reply(null, `${++count}`),
      });
      await promisify(server.bindAsync.bind(server))("0.0.0.0:50051", ServerCredentials.createInsecure());
    },
    { daemon: true },
  );
  world.process("ann", async ({ load, sleep }) => {
    const { makeGenericClientConstructor, credentials } = await load<typeof Grpc>("@grpc/grpc-js");
    const client = new (makeGenericClientConstructor(SERVICE, "Counter"))(
      "counter:50051",
      credentials.createInsecure(),
    );
    const next = promisify(client["next"]!.bind(client));
    while (Number(await next("?", { deadline: Date.now() + 500 }).catch(() => 0)) < 5) await sleep(200);
    client.close();
  });
}

test("gRPC works under faults, and gives the same trace twice", async () => {
  const options = { runs: 6, servers: 1, strict: true, faults: ["crash", "cut", "pause"] };
  const { hash, restarts } = await simulate(options, counter);
  expect(restarts).toBeGreaterThan(0);
  expect((await simulate(options, counter)).hash).toBe(hash);
});
