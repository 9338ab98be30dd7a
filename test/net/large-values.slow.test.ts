/** Servers reuse the buffers of txns, values, sends and appends. No byte of one value may ever show in another. */
import { createCipheriv } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import tls from "node:tls";
import { crc32 } from "node:zlib";
import { expect, onTestFinished, test, vi } from "vitest";
import { BufferPool } from "../../core/base/buffer-pool.ts";
import { Prng } from "../../core/base/prng.ts";
import { Reader } from "../../core/jute/reader.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { readTxnEntry } from "../../core/protocol/txns.ts";
import { Slab } from "../../core/tree/slab.ts";
import { connect } from "../../net/client/client.ts";
import { testWith } from "../support/features.ts";
import { Inbox } from "../support/inbox.ts";
import { connectFrame, readBody, requestFrame } from "../support/raw-client.ts";
import { fullOnly, sized } from "../support/size.ts";
import { filesOf } from "./changed-files.ts";
import { Site, certificate, eventually, leaderFirst, serveApart, threeSites } from "./site.ts";

const PATHS = Array.from({ length: 16 }, (_, i) => `/value-${i.toString(16)}`);
const HEADER_BYTES = 16;
const PEM = fs.readFileSync(certificate("client.pem"));
const CLIENT_TLS = { ca: fs.readFileSync(certificate("ca.pem")), cert: PEM, key: PEM, servername: "localhost" };
const SERVER_TLS = ["ssl", "ssl.quorum"].flatMap((prefix) => [
  `${prefix}.keyStore.location=${certificate("server.pem")}`,
  `${prefix}.trustStore.location=${certificate("ca.pem")}`,
]);

/** Random bytes that begin with the checksum of the path and the rest, or with as much of it as fits. */
function valueOf(path, prng) {
  const length = prng.chance(1, 50) ? 1e6 : 1 + prng.below(Math.min(1e6, 2 ** prng.below(22)));
  const key = Buffer.alloc(16, String(prng.next()));
  const value = createCipheriv("aes-128-ctr", key, key).update(Buffer.alloc(length));
  value.set(checksumOf(path, value));
  return value;
}
function checksumOf(path, value) {
  const sum = Buffer.alloc(4);
  sum.writeUInt32BE(crc32(`${path} ${value.length}`, crc32(value.subarray(4))));
  return sum.subarray(0, value.length);
}
const isIntact = (path, value) => value.length > 0 && checksumOf(path, value).equals(value.subarray(0, 4));

/** Asks for more than the kernel's buffers hold, and reads only once `delay` is over. Returns the damaged paths. */
async function readSlowly({ server }, secure, delay) {
  const address = { host: "127.0.0.1", port: server.clientPort };
  const socket = secure ? tls.connect({ ...address, ...secure }) : net.connect(address);
  const inbox = new Inbox();
  socket.write(connectFrame({ timeout: 120_000 }));
  inbox.add((await once(socket, "data"))[0]);
  socket.pause();
  expect(inbox.takeFrames()).toHaveLength(1);
  const asked = Array.from({ length: 10 }, () => PATHS).flat();
  for (const [i, path] of asked.entries()) socket.write(requestFrame(i + 1, OpCode.getData, readBody(path)));
  await delay;
  const values = [];
  for await (const bytes of socket) {
    inbox.add(bytes);
    values.push(...inbox.takeFrames().map((reply) => new Reader(reply, HEADER_BYTES).buffer()));
    if (values.length === asked.length) break;
    await sleep(0);
  }
  return asked.filter((path, i) => !isIntact(path, values[i]));
}

/** A kill may have torn the last entry. */
function* loggedWrites(file) {
  const r = new Reader(fs.readFileSync(file), HEADER_BYTES);
  while (r.long() !== 0) {
    const payload = r.buffer();
    if (!r.boolean()) return;
    const { header, txn } = readTxnEntry(new Reader(payload));
    if (txn.type === OpCode.setData) yield { zxid: header.zxid, ...txn };
  }
}

function* snapshotValues(file) {
  const bytes = fs.readFileSync(file);
  for (const path of PATHS)
    if (bytes.includes(path)) yield { path, data: new Reader(bytes, bytes.indexOf(path) + path.length).buffer() };
}

testWith("POSIX signals").each([["without TLS", undefined], ...fullOnly(["with TLS", CLIENT_TLS])])(
  "values of 1 B to 1 MB survive slow readers and a paused and killed follower, %s",
  { timeout: 600_000 },
  async (_, secure) => {
    const lines = secure ? [...SERVER_TLS, "sslQuorum=true", "client.portUnification=true"] : [];
    const sites = await threeSites([
      ...lines,
      "snapCount=400",
      "preAllocSize=8192",
      "syncLimit=30",
      "maxSessionTimeout=120000",
    ]);
    for (const site of sites) await serveApart(site);
    const [leader, steady, faulty] = await leaderFirst(sites);
    const open = ({ server }) => connect(`127.0.0.1:${server.clientPort}`, { tls: secure, sessionTimeout: 120_000 });
    const writers = [await open(leader), await open(steady)];
    const prng = new Prng(1);
    for (const path of PATHS) await writers[1].create(path, valueOf(path, prng));

    const acknowledged = new Map();
    const writeNode = async (zk, path, times) => {
      for (let i = 0; i < times; i++) {
        const value = valueOf(path, prng);
        acknowledged.set(Number((await zk.setData(path, value)).mzxid), crc32(value));
      }
    };
    const write = async (times) => {
      const writing = Promise.all(PATHS.map((path, i) => writeNode(writers[i % 2], path, times)));
      expect(await Promise.all([leader, steady].map((site) => readSlowly(site, secure, writing)))).toEqual([[], []]);
    };
    for (let round = 0; round < sized(1, 6); round++) {
      // The committed log has 500 txns, so the leader releases proposals that the follower has yet to read.
      faulty.child.kill("SIGSTOP");
      await write(36);
      faulty.child.kill("SIGCONT");
      await write(8);
      await Promise.all([write(round % 2 === 0 ? 4 : 36), faulty.end("SIGKILL")]);
      await serveApart(faulty);
      await Promise.all([write(8), leaderFirst(sites)]);
    }
    for (const zk of writers) await zk.close();
    expect(await readSlowly(faulty, secure)).toEqual([]);

    await Promise.all(sites.map((site) => site.end("SIGTERM")));
    for (const site of sites) {
      const logged = [];
      for (const file of filesOf(site, "log."))
        for (const { zxid, data } of loggedWrites(file)) logged.push([zxid, crc32(data)]);
      expect(logged.filter(([zxid, sum]) => acknowledged.get(zxid) !== sum)).toEqual([]);
      // After a SNAP, the logs lack the txns that the snapshot has.
      if (site !== faulty) expect(logged).toHaveLength(acknowledged.size);
      const snapshots = filesOf(site, "snapshot.").filter((file) => /\.[0-9a-f]+$/.test(file));
      const stored = snapshots.flatMap((file) =>
        [...snapshotValues(file)].map(({ path, data }) => isIntact(path, data)),
      );
      expect(new Set(stored)).toEqual(new Set([true]));
      expect(site.log).not.toMatch(/differs from what its leader predicted|bare sockets failed/);
    }
  },
);

test("a server without clients gives back the spare buffers of a burst", async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  const keep = vi.spyOn(BufferPool.prototype, "keep");
  const zk = await (await new Site().start()).connect();
  await Promise.all(PATHS.map((path) => zk.create(path, Buffer.alloc(1e6))));
  const [pool] = keep.mock.contexts;
  expect(pool.spareBytes).toBeGreaterThan(1e6);
  const page = vi.spyOn(Slab.prototype, "page");
  const take = vi.spyOn(pool, "take");
  await Promise.all(PATHS.map((path) => zk.setData(path, Buffer.alloc(9e5))));
  const taken = new Set(take.mock.results.map(({ value }) => value));
  expect(page.mock.results.some(({ value }) => taken.has(value))).toBe(true);
  await Promise.all(PATHS.map((path) => zk.delete(path)));
  await zk.close();
  await eventually(() => expect(pool.spareBytes).toBe(0));
});
