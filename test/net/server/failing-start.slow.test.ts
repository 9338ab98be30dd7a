import crypto from "node:crypto";
import fs from "node:fs";
import { expect, test } from "vitest";
import { BOOT_FILE } from "../../../net/data/power-loss.ts";
import { startServer, StartError } from "../../../net/server.ts";
import { freePort } from "../../../real/servers/free-port.ts";
import { testWith } from "../../support/features.ts";
import { failCalls } from "../failing-calls.ts";
import { certificate, Site } from "../site.ts";

async function member(): Promise<Site> {
  const site = new Site("dataLogDir=./log", "dynamicConfigFile=./members", "reconfigEnabled=true").withId(1);
  site.write("members", `server.1=127.0.0.1:${await freePort()}:${await freePort()}`);
  for (const name of ["server.pem", "ca.pem"]) site.write(name, fs.readFileSync(certificate(name)));
  site.add("secureClientPort=0", "secureClientPortAddress=127.0.0.1", "standaloneEnabled=false");
  return site.add("ssl.keyStore.location=./server.pem", "ssl.trustStore.location=./ca.pem");
}

test.each([
  ["a single server", () => Promise.resolve(new Site())],
  ["a member", member],
])("whichever file operation fails, %s starts, or names the cause and unlocks", async (_who, create) => {
  const site = await create();
  await (await startServer(site.file)).stop();
  let left = -1;
  failCalls(site.root, () => (left-- === 0 ? "EIO" : undefined));
  const exitCodes = new Set<number>();
  for (let step = 0, hasFailed = true; hasFailed; step++) {
    site.write("data/.vivarium.1.1.0-0.lock", "");
    left = step;
    const outcome = await startServer(site.file).catch((error) => error);
    [hasFailed, left] = [left < 0, -1];
    if (outcome instanceof Error) {
      expect(outcome).toBeInstanceOf(StartError);
      expect(outcome.message).toContain("EIO");
      expect(outcome.message).not.toMatch(/\n\s+at /);
      exitCodes.add(outcome.exitCode);
    } else await outcome.stop();
    expect(fs.readdirSync(site.path("data")).join()).not.toContain(`.vivarium.${process.pid}.`);
  }
  expect(exitCodes).toEqual(new Set([2, 3]));
});

testWith("/proc")("a server that started on a full disk recovers unaided from a later power loss", async () => {
  const site = new Site("preAllocSize=1024");
  const marker = site.path(`data/${BOOT_FILE}`);
  let [isFull, calls] = [true, 0];
  failCalls(marker, (call) => (calls++, isFull && call.startsWith("write") ? "ENOSPC" : undefined));
  const zk = await (await site.start()).connect();
  await zk.create("/first", "");
  isFull = false;
  await zk.create("/second", "");
  expect(fs.statSync(marker).size).toBeGreaterThan(0);
  expect(site.log.match(/^warn .*ENOSPC/gm)).toHaveLength(1);

  calls = 0;
  const last = crypto.createHash("shake128", { outputLength: 20_000 }).digest();
  await zk.create("/unfinished", last);
  expect(calls).toBe(0);
  await site.server.kill();
  fs.writeFileSync(marker, "an earlier boot");
  const log = fs.readFileSync(site.path("data/version-2/log.1"));
  const block = Math.ceil(log.indexOf(last) / 4096) * 4096 + 4096;
  site.write("data/version-2/log.1", log.fill(0, block, block + 4096));
  const again = await (await site.start()).connect();
  expect((await again.getChildren("/")).toSorted()).toEqual(["first", "second", "zookeeper"]);
});
