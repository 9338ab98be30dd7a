/** Limits on connections that the actor has not seen yet. */
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import { PassThrough } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import { createLoans } from "../../../net/host/descriptor-loans.ts";
import { descriptorCeiling, refusedForDescriptors } from "../../../net/host/file-descriptors.ts";
import { CLIENT_HANDSHAKES_MAX, Handshakes, PEER_HANDSHAKES_MAX } from "../../../net/host/handshakes.ts";

const socketFrom = (port: number): net.Socket => Object.defineProperty(new net.Socket(), "remotePort", { value: port });

test.each([
  [256, [176, 192, 224]],
  [1024, [800, 832, 960]],
  [65_536, [65_120, 65_152, 65_472]],
])("of %i file descriptors, clients run out first, then HTTP, then peers", (max, ceilings) => {
  expect((["client", "http", "peer"] as const).map((kind) => descriptorCeiling(max, kind))).toEqual(ceilings);
});

test("with too many pending handshakes, a client port refuses the newest and a peer port closes the oldest", () => {
  const handshakes = new Handshakes();
  const clients = Array.from({ length: CLIENT_HANDSHAKES_MAX + 1 }, (_, i) => socketFrom(i));
  expect(clients.filter((socket) => !handshakes.begin(socket, false))).toEqual([clients.at(-1)]);
  const peers = Array.from({ length: PEER_HANDSHAKES_MAX + 2 }, (_, i) => socketFrom(10_000 + i));
  expect(peers.every((socket) => handshakes.begin(socket, true))).toBe(true);
  expect(peers.flatMap(({ destroyed }, i) => (destroyed ? [i] : []))).toEqual([0, 1]);
  expect(handshakes.size).toBe(CLIENT_HANDSHAKES_MAX + PEER_HANDSHAKES_MAX);
  handshakes.end(socketFrom(0));
  expect(handshakes.begin(clients.at(-1)!, false)).toBe(true);
});

/** Under a limit of 128, clients get the descriptors below 88, and four connections may borrow one below 112. */
function lending() {
  const read = vi.spyOn(fs, "readFileSync").mockReturnValue("Max open files 128 128");
  const reserve = createLoans(() => {});
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  onTestFinished(() => {
    vi.useRealTimers();
    read.mockRestore();
  });
  let remotePort = 0;
  const connect = (fd: number) => {
    const socket = Object.assign(new PassThrough(), { _handle: { fd }, remotePort: remotePort++, isAccepted: false });
    if (reserve.admitsOrLends(socket)) reserve.screen(socket, () => (socket.isAccepted = true));
    else socket.destroy();
    return socket;
  };
  return { reserve, connect };
}

async function send(socket: PassThrough, bytes: string) {
  socket.write(bytes);
  await new Promise(setImmediate);
}

test("a connection with a reserved descriptor is accepted only for a four-letter word, and loses no byte", async () => {
  const { reserve, connect } = lending();
  const refused = refusedForDescriptors();
  expect([connect(87).isAccepted, reserve.shortage, connect(112).destroyed]).toEqual([true, undefined, true]);
  const [asking, client, silent, gone] = [88, 89, 90, 111].map(connect);
  await send(asking, "sr");
  await send(asking, "vr why");
  await send(client, "\0\0\0,");
  await once(gone.end(), "close");
  expect([asking.isAccepted, String(asking.read()), client.isAccepted, client.destroyed]).toEqual([
    true,
    "srvr why",
    false,
    true,
  ]);
  vi.advanceTimersByTime(5000);
  await once(silent, "close");
  expect([asking.destroyed, refusedForDescriptors() - refused]).toEqual([false, 4]);
  await once(asking.destroy(), "close");
  expect(reserve.shortage).toContain("128 files");
  vi.advanceTimersByTime(5000);
  expect(reserve.shortage).toBeUndefined();
});

test("when too many connections have reserved descriptors, the oldest gives way, silent ones first", async () => {
  const { connect } = lending();
  const sockets = [88, 89, 90, 91].map(connect);
  await send(sockets[0], "cons");
  sockets.push(connect(92));
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, true, false, false, false]);
  for (const socket of sockets.slice(2)) await send(socket, "cons");
  sockets.push(connect(89));
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([true, true, false, false, false, false]);
});
