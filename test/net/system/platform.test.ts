/** Servers and their files under the limits of other platforms, which are imitated. */
import { once } from "node:events";
import fs from "node:fs";
import { createRequire } from "node:module";
import net from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import type { DirectoryName, DiskOp, DiskOutcome, FileName } from "../../../core/actor.ts";
import { readConfigFile } from "../../../net/config/file.ts";
import { runJobWriting } from "../../../net/data/writing-host.ts";
import { claimDirectory } from "../../../net/system/directories.ts";
import { Disk } from "../../../net/host/disk.ts";
import { isFree } from "../../../real/servers/free-port.ts";
import { exportBuiltins } from "../../../testing/runtime/process.ts";
import { Site } from "../site.ts";

const [A, B] = ["data/a", "data/b"] as FileName[] as [FileName, FileName];

function likeWindows(): void {
  const imitate = createRequire(import.meta.url)("../../support/like-windows.cjs") as () => () => void;
  const restore = imitate();
  onTestFinished(() => {
    restore();
    // That has also reset the named imports of node:process, which the kit's tests in this worker need.
    exportBuiltins();
  });
}

function failDirectorySyncs(code: string): void {
  const { fsync, fsyncSync } = fs;
  const error = Object.assign(new Error(`${code}: fsync`), { code, syscall: "fsync" });
  const spies = [
    vi.spyOn(fs, "fsync").mockImplementation((fd, done) => {
      if (fs.fstatSync(fd).isDirectory()) process.nextTick(done, error);
      else fsync(fd, done);
    }),
    vi.spyOn(fs, "fsyncSync").mockImplementation((fd) => {
      if (fs.fstatSync(fd).isDirectory()) throw error;
      fsyncSync(fd);
    }),
  ];
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()));
}

/** A disk on the site's directory, and a function that resolves with the outcome of one operation. */
function diskOf(site: Site): { disk: Disk; outcome: (start: (op: DiskOp) => void) => Promise<string> } {
  let report: (outcome: DiskOutcome) => void;
  const flushLater = (): void => void setImmediate(() => disk.flush());
  const disk: Disk = new Disk({ data: site.root, log: site.root }, (_, result) => report(result), flushLater);
  onTestFinished(() => new Promise<void>((resolve) => disk.close(resolve)));
  const outcome = (start: (op: DiskOp) => void): Promise<string> =>
    new Promise((resolve) => {
      report = (result) => resolve(result.kind === "failed" ? result.error : result.kind);
      start(1 as DiskOp);
      disk.flush();
    });
  return { disk, outcome };
}

test("Windows: a server syncs its directories, and keeps its writes across a restart", async () => {
  const site = new Site();
  likeWindows();
  await site.start();
  const zk = await site.connect();
  await zk.create("/kept");
  await zk.close();
  expect((await site.server.stop()).code).toBe(0);
  expect(site.log).not.toContain("directories cannot be synced");
  await site.start();
  expect(await (await site.connect()).getChildren("/")).toContain("kept");
});

test("Windows: files that the server has open can be truncated, replaced and removed", async () => {
  const site = new Site();
  likeWindows();
  const { disk, outcome } = diskOf(site);
  disk.append(A, Buffer.from("new, and more"), 0, 13);
  disk.append(B, Buffer.from("old"), 0, 3);
  expect(await outcome((op) => disk.truncate(op, A, 3))).toBe("truncated");
  expect(await outcome((op) => disk.rename(op, A, B))).toBe("renamed");
  disk.append(B, Buffer.from("er"), 0, 2);
  expect(await outcome((op) => disk.sync(op, B))).toBe("synced");
  expect(fs.readFileSync(site.path("b"), "utf8")).toBe("newer");
  expect(await outcome((op) => disk.remove(op, B))).toBe("removed");
  expect(await outcome((op) => disk.syncDirectory(op, "data/nowhere" as DirectoryName))).toBe("missing");
});

test("Windows: a rename waits for another program to close the file", async () => {
  const site = new Site();
  site.write("a", "new");
  likeWindows();
  const { disk, outcome } = diskOf(site);
  const scanner = fs.openSync(site.write("b", "old"), "r");
  const renamed = outcome((op) => disk.rename(op, A, B));
  fs.closeSync(scanner);
  expect(await renamed).toBe("renamed");
  expect(fs.readFileSync(site.path("b"), "utf8")).toBe("new");
});

test("Windows: a move to another directory also waits for another program to close the file", async () => {
  const site = new Site();
  site.write("a", "new");
  likeWindows();
  const { disk, outcome } = diskOf(site);
  const busy = Object.assign(new Error("in use"), { code: "EBUSY" });
  const spy = vi.spyOn(fs, "rename").mockImplementationOnce((_from, _to, done) => done(busy));
  const moved = await outcome((op) => disk.rename(op, A, "data/aside/a" as FileName));
  const attempts = spy.mock.calls.length;
  spy.mockRestore();
  expect([moved, attempts, fs.readFileSync(site.path("aside/a"), "utf8")]).toEqual(["renamed", 2, "new"]);
});

test("Windows: a directory is synced through a descriptor that can write", async () => {
  const site = new Site();
  likeWindows();
  const { disk, outcome } = diskOf(site);
  const spy = vi.spyOn(fs, "open");
  const synced = await outcome((op) => disk.syncDirectory(op, "data" as DirectoryName));
  const flags = spy.mock.calls.map((call) => call[1]);
  spy.mockRestore();
  expect([synced, flags]).toEqual(["synced", ["r+"]]);
});

test("Windows: the tools for data directories can sync a file", () => {
  const site = new Site();
  site.write("data/a", "");
  likeWindows();
  const { kind } = runJobWriting(readConfigFile(site.file), (io) => io.outcome(io.cx.sync(A)));
  expect(kind).toBe("synced");
});

test("Windows: a locked directory is refused, with the file to delete if the process id was reused", () => {
  const { root } = new Site();
  likeWindows();
  const own = claimDirectory(root, "dataDir");
  const other = own.replace(`.${process.pid}.`, `.${process.ppid}.`);
  fs.renameSync(own, other);
  expect(() => claimDirectory(root, "dataDir")).toThrow(`If that process runs no server, delete ${other}`);
  fs.rmSync(other);
  expect(claimDirectory(root, "dataDir")).toBe(own);
});

test("macOS and Windows: a port that answers is not free, even if it can be bound", async () => {
  const other = net.createServer((socket) => socket.on("error", () => {}).end()).listen(0, "127.0.0.1");
  await once(other, "listening");
  const { port } = other.address() as net.AddressInfo;
  likeWindows();
  // There the bind succeeds if the other program listens on every interface.
  const { listen } = net.Server.prototype as { listen: (...args: unknown[]) => net.Server };
  const spy = vi.spyOn(net.Server.prototype, "listen").mockImplementation(function (this: net.Server, ...args) {
    return listen.call(this, 0, "127.0.0.1", args.at(-1));
  });
  onTestFinished(() => spy.mockRestore());
  const whileListening = await isFree(port);
  await once(other.close(), "close");
  expect([whileListening, await isFree(port)]).toEqual([false, true]);
});

test("Bun: a server answers on a socket whose handle is not one of libuv's streams", async () => {
  const { emit } = net.Server.prototype as { emit: (...args: unknown[]) => boolean };
  const spy = vi.spyOn(net.Server.prototype, "emit").mockImplementation(function (
    this: net.Server,
    ...args: unknown[]
  ) {
    if (args[0] === "listening") Object.assign(Reflect.get(this, "_handle"), { useUserBuffer: undefined });
    return emit.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
  const site = await new Site().start();
  expect(await (await site.connect()).create("/a")).toBe("/a");
  expect(spy).toHaveBeenCalledWith("connection", expect.any(net.Socket));
});

test.each(["EINVAL", "ENOTSUP"])("a file system without syncs of directories (%s): a server warns", async (code) => {
  const site = new Site();
  failDirectorySyncs(code);
  await site.start();
  expect(await (await site.connect()).create("/a")).toBe("/a");
  expect(site.log).toContain("directories cannot be synced");
});

test.each([
  ["EIO", "io"],
  ["ENOSPC", "full"],
])("a sync of a directory that fails with %s is an error", async (code, error) => {
  const site = new Site();
  failDirectorySyncs(code);
  const { disk, outcome } = diskOf(site);
  expect(await outcome((op) => disk.syncDirectory(op, "data" as DirectoryName))).toBe(error);
  await expect(site.start()).rejects.toThrow("cannot be used");
});
