/** Limits on connections that the actor has not seen yet. */
import net from "node:net";
import { expect, test } from "vitest";
import { descriptorCeiling } from "../../../net/host/file-descriptors.ts";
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
