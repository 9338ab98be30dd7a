/** For tests in which another process changes the files of real servers. */
import fs from "node:fs";
import { gzipSync } from "node:zlib";
import { expect, onTestFinished } from "vitest";
import { connect } from "../../net/client/client.ts";
import { testWith } from "../support/features.ts";
import { eventually, Site, startAll } from "./site.ts";

export const COMPLETE = "are complete again";
export const posix = testWith("removal of open files");

/** The files of `version-2` that begin with `prefix`, the newest last. */
export function filesOf(site, prefix, volume = "data") {
  const zxid = (name) => Number.parseInt(name.split(".")[1], 16);
  const names = fs.readdirSync(site.path(`${volume}/version-2`)).filter((name) => name.startsWith(prefix));
  return names.sort((a, b) => zxid(a) - zxid(b)).map((name) => site.path(`${volume}/version-2/${name}`));
}
export const lockOf = (site) =>
  site.path(`data/${fs.readdirSync(site.path("data")).find((name) => name.endsWith(".lock"))}`);
export const errorsOf = (site) => site.log.split("\n").filter((line) => line.startsWith("error"));
export const remove = (file) => fs.rmSync(file, { recursive: true, maxRetries: 5 });
export const logs = (site, text) => eventually(() => expect(site.log).toContain(text));
export const contentsOf = (site) => filesOf(site, "").map((file) => [file, fs.readFileSync(file, "hex")]);

export function replace(file) {
  fs.copyFileSync(file, `${file}-copy`);
  fs.renameSync(`${file}-copy`, file);
}

export function compress(file, suffix = "gz") {
  fs.writeFileSync(`${file}.${suffix}`, gzipSync(fs.readFileSync(file)));
  remove(file);
}

export async function withNodes(count, ...lines) {
  const site = await new Site("preAllocSize=16", ...lines).start();
  await logs(site, "took a snapshot");
  const zk = await site.connect();
  for (let i = 0; i < count; i++) await zk.create(`/n${i}`);
  return { site, zk };
}

export async function countAfterStart(site) {
  const zk = await (await site.start()).connect();
  return (await zk.getChildren("/")).length - 1;
}

/** Creates nodes all the time. `more` waits for further writes, and `expectAfterKill` for all of them after a restart. */
export async function underWrites(sites, count = 8) {
  const zk = await connect(sites.map(({ server }) => `127.0.0.1:${server.clientPort}`).join());
  onTestFinished(() => zk.close());
  const [acknowledged, failed] = [[], []];
  const end = new AbortController();
  const writers = Array.from({ length: count }, async (_, writer) => {
    for (let i = 0; !end.signal.aborted; i++)
      await zk.create(`/n${writer}-${i}`, null, { signal: end.signal }).then(
        (made) => acknowledged.push(made.slice(1)),
        ({ code }) => failed.push(code),
      );
  });
  onTestFinished(() => end.abort());
  return {
    failed,
    more: (total = acknowledged.length + 100) => eventually(() => expect(acknowledged[total]).toBeDefined()),
    expectAfterKill: async () => {
      await Promise.all(sites.map(({ server }) => server.kill()));
      end.abort();
      await Promise.all(writers);
      for (const site of sites) site.log = "";
      for (const site of await startAll(sites)) {
        const found = new Set(await (await site.connect()).getChildren("/"));
        expect(acknowledged.filter((node) => !found.has(node))).toEqual([]);
        expect(errorsOf(site)).toEqual([]);
      }
    },
  };
}
