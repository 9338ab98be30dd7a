/** A synchronous call on a stalled volume would block the event loop, so a running server makes none below its dataDir. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { expect, onTestFinished, vi } from "vitest";
import { COMPLETE, logs, posix } from "./changed-files.ts";
import { ADMIN, eventually, leaderFirst, PROMETHEUS, Site, startThree } from "./site.ts";

const LINES = ["dataLogDir=./log", "preAllocSize=16", "snapCount=10", ...ADMIN, ...PROMETHEUS];
const headers = { authorization: "ip" };

/** Call it before the servers start. The result begins to collect each synchronous call, by path or by descriptor. */
function observeCalls() {
  const paths = new Map();
  const calls = new Set();
  let roots = [];
  const { open, close } = fs;
  vi.spyOn(fs, "open").mockImplementation((file, ...rest) =>
    open(file, ...rest.slice(0, -1), (error, fd) => {
      paths.set(fd, String(file));
      rest.at(-1)(error, fd);
    }),
  );
  vi.spyOn(fs, "close").mockImplementation((fd, then) => {
    paths.delete(fd);
    close(fd, then);
  });
  for (const name of Object.keys(fs).filter((key) => key.endsWith("Sync") && fs[key] !== undefined)) {
    const call = fs[name];
    vi.spyOn(fs, name).mockImplementation((target, ...rest) => {
      const file = paths.get(target) ?? String(target);
      if (roots.some((root) => file.startsWith(root))) calls.add(`${name} ${file}`);
      if (name === "closeSync") paths.delete(target);
      const result = call(target, ...rest);
      if (name === "openSync") paths.set(result, file);
      return result;
    });
  }
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
  return (sites) => {
    roots = sites.map((site) => site.path("data"));
    return calls;
  };
}

posix.each([
  ["a single server", async () => [await new Site(...LINES).start()]],
  ["an ensemble", () => startThree(...LINES)],
])("%s makes no synchronous call below dataDir, from its start to its end", async (_, start) => {
  const collect = observeCalls();
  const sites = await start();
  const calls = collect(sites);
  const [site] = sites;

  // Snapshots, rolls and marks.
  const zk = await site.connect();
  for (let i = 0; i < 25; i++) await zk.create(`/n${i}`);
  await zk.close();

  for (const word of "conf cons dirs dump envi isro mntr srvr stat".split(" ")) await site.word(word);
  for (const command of ["configuration", "dirs", "last_snapshot", "monitor"])
    expect((await site.http(command)).ok).toBe(true);
  expect((await fetch(`http://127.0.0.1:${site.server.metricsPort}/metrics`)).ok).toBe(true);

  // In an ensemble, a restore also takes an election, new epochs and a SNAP.
  const body = await (await site.http("snapshot", { headers })).arrayBuffer();
  expect((await site.http("restore", { method: "POST", headers, body })).status).toBe(200);
  if (sites.length > 1) await leaderFirst(sites);

  // The directories, the lock and myid are written again.
  await fs.promises.rename(site.path("data"), site.path("moved"));
  await logs(site, COMPLETE);

  // The last check finds a replaced file.
  const lock = (await fs.promises.readdir(site.path("data"))).find((name) => name.endsWith(".lock"));
  await fs.promises.writeFile(site.path("other"), "");
  await fs.promises.rename(site.path("other"), site.path(`data/${lock}`));
  for (const { server } of sites) expect((await server.stop()).code).toBe(0);
  expect(await fs.promises.readdir(site.path("data"))).not.toContain(lock);
  expect([...calls]).toEqual([]);
});

posix("while dataDir stalls, a write waits for the mark of a new log, and reads are answered", async () => {
  const site = await new Site(...LINES).start();
  const writer = await site.connect();
  const reader = await site.connect();
  const stall = {};
  stall.promise = new Promise((resolve) => (stall.resolve = resolve));
  const { open } = fs;
  const spy = vi.spyOn(fs, "open").mockImplementation((file, ...rest) => {
    if (String(file).startsWith(site.path("data"))) void stall.promise.then(() => open(file, ...rest));
    else open(file, ...rest);
  });
  onTestFinished(() => {
    stall.resolve();
    spy.mockRestore();
  });
  const writes = (async () => {
    for (let i = 0; i < 30; i++) await writer.setData("/", "");
  })();
  await eventually(() => expect(spy.mock.calls.map(([file]) => file).join()).toContain("newestLog"));
  expect((await reader.exists("/")).version).toBeLessThan(30);
  stall.resolve();
  await writes;
  expect((await reader.exists("/")).version).toBe(30);
});
