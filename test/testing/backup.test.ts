/** The option `backup`. */
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import type { SessionId } from "../../core/base/ids.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { OPEN_ACL_UNSAFE } from "../../core/protocol/data.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { emptyTree } from "../../core/storage/snapshot/empty-tree.ts";
import { NO_LISTENER } from "../../core/tree/data-tree.ts";
import { encodeImage } from "../../net/backup/image.ts";
import type { World } from "../../testing/index.ts";
import { simulate } from "../../testing/index.ts";
import { testWith } from "../support/features.ts";
import { fullOnly } from "../support/size.ts";
import { failureOf, ONCE } from "./failure.ts";
import { buffer } from "node:stream/consumers";
import { directoryForFile } from "../support/file-directory.ts";

const backup = new URL("../compat/fixtures/0.2.0/backup", import.meta.url);
const BYTES = readFileSync(backup);
const directory = directoryForFile("vivarium-backup-");

function fileOf(name: string, bytes: Uint8Array | string): string {
  writeFileSync(path.join(directory, name), bytes);
  return path.join(directory, name);
}

async function addsNode(world: World) {
  const before = world.tree();
  await (await world.connect()).create("/app/new");
  expect(world.tree().size).toBe(before.size + 1);
  expect(world.tree().get("/app/new")!.czxid).toBeGreaterThan(before.get("/app")!.czxid);
}

test("backup: each run starts from it, and its nodes survive a crash of all servers", () =>
  simulate({ ...ONCE, runs: 2, backup }, async (world) => {
    await addsNode(world);
    const before = world.tree();
    for (const server of world.servers) world.crash(server, 10);
    await world.settle();
    expect(world.tree()).toEqual(before);
  }));

test("backup: it may be compressed, and a failure has its timeline and page", async () => {
  const run = simulate({ ...ONCE, servers: 1, backup: fileOf("snapshot.7.gz", gzipSync(BYTES)) }, async (world) => {
    await (await world.connect()).create("/app");
  });
  expect((await failureOf(run)).message).toMatch(/creates \/app.*NODEEXISTS[^]*Run page: /);
});

testWith("POSIX signals").each(fullOnly("vivarium"))("backup: real servers of %s start from it", (real) =>
  simulate({ ...ONCE, backup, real }, addsNode),
);

test("backup: its ephemeral nodes are left out", async () => {
  const tree = emptyTree(DEFAULT_SERVER_CONFIG);
  const [type, clientId] = [OpCode.create, 7n as SessionId] as const;
  for (const [i, node] of ["/kept", "/owned"].entries()) {
    const txn = { type, path: node, data: null, acl: OPEN_ACL_UNSAFE, ephemeral: i > 0, parentCVersion: i + 1 };
    tree.apply({ type, clientId, cxid: 0, zxid: (i + 1) as Zxid, time: 0 }, txn, NO_LISTENER);
  }
  const bytes = await buffer(encodeImage({ tree, sessions: new Map([[clientId, 30_000]]) }, DEFAULT_SERVER_CONFIG));
  await simulate({ ...ONCE, backup: fileOf("owned", bytes) }, (world) => {
    expect([...world.tree().keys()]).toEqual(["/kept"]);
  });
});

test.each([
  ["missing", path.join(directory, "missing")],
  ["a directory", directory],
  ["empty", fileOf("empty", "")],
  ["an error message", fileOf("error", '{"error":"missing credentials"}')],
  ["truncated", fileOf("short", BYTES.subarray(0, 300))],
  ["damaged", fileOf("damaged", BYTES.with(300, BYTES[300]! ^ 1))],
])("backup: a file that is %s is refused by name", async (_, file) => {
  await expect(simulate({ backup: file }, () => {})).rejects.toThrow(`backup: cannot read ${file} as a snapshot: `);
});

test("backup: the clocks of servers and processes start after its newest node", async () => {
  const time = Date.UTC(2031, 0, 1, 12, 0, 0, 999);
  const tree = emptyTree(DEFAULT_SERVER_CONFIG);
  const header = { clientId: 1n as SessionId, cxid: 1, zxid: 1 as Zxid, time, type: OpCode.create } as const;
  const node = { path: "/job", data: null, acl: OPEN_ACL_UNSAFE, ephemeral: false, parentCVersion: 1 };
  tree.apply(header, { type: OpCode.create, ...node }, NO_LISTENER);
  const image = await buffer(encodeImage({ tree, sessions: new Map() }, DEFAULT_SERVER_CONFIG));
  await simulate({ ...ONCE, backup: fileOf("fresh", image) }, (world) =>
    world.process("reaper", async ({ connect }) => {
      const zk = await connect();
      const { mtime } = await zk.setData("/job", "x");
      for (const now of [Date.now(), mtime]) expect(Math.ceil((now - time) / 1000)).toBe(1);
    }),
  );
});
