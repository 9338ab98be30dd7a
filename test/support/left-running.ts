/**
 * Fails a test file that leaves a real client or server running. Test files share their workers, so such a client
 * keeps reconnecting, and writes to the server of any later test that gets the same port.
 */
import { afterAll, expect, vi } from "vitest";
import { NetHost } from "../../net/host/host.ts";
import { RUNNING } from "../../testing/platform/context.ts";

/** Each running host, and the test during which it started. */
const running = new Map<NetHost, string>();
const start = Reflect.get(NetHost.prototype, "start");

NetHost.prototype.start = function (this: NetHost): void {
  // A simulated process has simulated sockets and timers, which end with its run.
  if (RUNNING.getStore() === undefined) {
    running.set(this, expect.getState().currentTestName ?? "outside a test");
    void this.halted.then(() => running.delete(this));
  }
  start.call(this);
};

afterAll(async () => {
  const left = () => [...running].flatMap(([host, test]) => (host.stopped ? [] : [test]));
  try {
    await vi.waitFor(
      () => expect(left(), "clients or servers still run that began in these tests").toEqual([]),
      15_000,
    );
  } finally {
    NetHost.prototype.start = start;
  }
}, 60_000);
