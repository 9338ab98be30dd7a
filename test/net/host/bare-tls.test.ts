/** What the host contract does not show: which buffer a TLS connection reads into, and the fallback to its stream. */
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import net from "node:net";
import { Duplex } from "node:stream";
import { TLSSocket, connect } from "node:tls";
import { expect, onTestFinished, test, vi } from "vitest";
import { NO_FACTS } from "../../../core/actor.ts";
import { BareSockets } from "../../../net/host/bare-socket.ts";
import { startNetHost } from "../../../net/host/host.ts";
import { quorumTls } from "../../../net/tls/quorum.ts";
import { idle } from "../../../core/own-actor.ts";
import { certificate, eventually } from "../site.ts";

const STORES = { keyStore: certificate("server.pem"), trustStore: certificate("ca.pem") };
const TLS = quorumTls(STORES, false, ["localhost"], (key) => key);
const onWindows = process.platform === "win32";

/** One host dials itself, so both ends share its buffer. Each end sends 1 MB once both are open. */
async function exchange({ bareSockets = true, onChunk = () => {} } = {}) {
  const ends = new Map();
  const buffers = new Set();
  const warnings = [];
  const opened = (cx, conn) => {
    ends.set(conn, { sent: randomBytes(1e6), got: [] });
    if (ends.size === 2) for (const [each, { sent }] of ends) cx.send(each, sent);
  };
  const onReceived = (cx, conn, bytes) => {
    buffers.add(bytes.buffer);
    onChunk(host, cx, conn, ends.get(conn).got.push(bytes.slice()));
  };
  const host = await startNetHost(
    { ...idle, onAccepted: opened, onConnected: opened, onReceived },
    {
      listeners: [{ port: "client", host: "127.0.0.1", tcpPort: 0, tls: TLS.listener }],
      dialling: { tls: TLS.dialler },
      facts: { ...NO_FACTS, log: (level, _, fields) => void (level === "warn" && warnings.push(fields.error)) },
      bareSockets: bareSockets ? BareSockets : undefined,
    },
  );
  onTestFinished(async () => void (await host.kill()));
  host.run((cx) => void cx.connect(`127.0.0.1:${host.portOf("client")}`));
  await eventually(() => expect([...ends.values()].map(({ got }) => Buffer.concat(got).length)).toEqual([1e6, 1e6]));
  const [one, other] = ends.values();
  expect([one.sent.equals(Buffer.concat(other.got)), other.sent.equals(Buffer.concat(one.got))]).toEqual([true, true]);
  return { sharesBuffer: buffers.size === 1, warnings };
}

test.each([true, false])(
  "bareSockets=%s decides whether accepted and dialled TLS share one buffer",
  async (bareSockets) => {
    expect(await exchange({ bareSockets })).toEqual({ sharesBuffer: bareSockets && !onWindows, warnings: [] });
  },
);

test.each([1, 2, 7])(
  "bare TLS: with a pause after %i records, bytes wait for its end and keep their order",
  async (every) => {
    const paused = new Set();
    let duringPause = 0;
    const onChunk = (host, cx, conn, count) => {
      if (paused.has(conn)) duringPause++;
      if (count % every !== 0) return;
      paused.add(conn);
      cx.pause(conn);
      const resume = (later) => {
        paused.delete(conn);
        later.resume(conn);
      };
      setTimeout(() => host.run(resume), 1);
    };
    await exchange({ onChunk });
    expect(duringPause).toBe(0);
  },
);

test("bare TLS: a Node that is newer than the tested ones reads through its streams", async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(process, "versions", "get").mockReturnValue({ ...process.versions, node: "99.0.0" });
  const warnings = onWindows ? [] : ["they have not been tested on Node 99.0.0"];
  expect(await exchange()).toEqual({ sharesBuffer: false, warnings });
});

test("bare TLS: if a handle cannot be set up, that connection and later ones use streams, after one warning", async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  const socket = new TLSSocket(new net.Socket());
  vi.spyOn(Object.getPrototypeOf(socket._handle), "useUserBuffer").mockImplementation(() => {
    throw new Error("changed in this Node");
  });
  socket.destroy();
  expect(await exchange()).toEqual({ sharesBuffer: false, warnings: onWindows ? [] : ["changed in this Node"] });
});

test.each([true, false])(
  "bareSockets=%s: a bad TLS record closes a connection that its peer keeps open",
  async (bareSockets) => {
    const causes = [];
    const host = await startNetHost(
      {
        ...idle,
        onAccepted: () => void raw.write("no TLS record"),
        onClosed: (_cx, _conn, cause) => void causes.push(cause),
      },
      {
        listeners: [{ port: "client", host: "127.0.0.1", tcpPort: 0, tls: TLS.listener }],
        bareSockets: bareSockets ? BareSockets : undefined,
      },
    );
    onTestFinished(async () => void (await host.kill()));
    const raw = net
      .connect({ host: "127.0.0.1", port: host.portOf("client"), allowHalfOpen: true })
      .on("error", () => {});
    onTestFinished(() => void raw.destroy());
    // The client's TLS cannot close `raw` through this.
    const relay = new Duplex({ read() {}, write: (bytes, _, done) => void raw.write(bytes, done) });
    raw.on("data", (bytes) => relay.push(bytes));
    const pem = fs.readFileSync(STORES.keyStore);
    const ca = fs.readFileSync(STORES.trustStore);
    connect({ socket: relay, servername: "localhost", ca, cert: pem, key: pem }).on("error", () => {});
    await eventually(() => expect(causes).toEqual(["reset"]));
  },
);
