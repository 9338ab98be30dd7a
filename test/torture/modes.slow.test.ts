/** Every failure mode, with a few seeds: `vivarium torture --seeds 10000` tries many. */
import { describe, expect, test } from "vitest";
import type { Adapter } from "../../torture/index.ts";
import { MODES, torture, VIVARIUM } from "../../torture/index.ts";

const STALE_SYNC = 19;

test.each(MODES)("failure mode $number ($title) breaks a naive client", async (mode) => {
  const failure = await torture(mode, mode.naive(VIVARIUM), { first: 1, count: 100 });
  expect(failure?.violation.property).toBe(mode.breaks);
  // Without `needsApache`, the failure has recurred with Vivarium's guarantees.
  expect(failure?.needsApache).toEqual(mode.number === STALE_SYNC ? expect.stringContaining("stale sync:") : undefined);
});

describe.each(["apache", "vivarium"])("with the target %s", (target) => {
  test.each(MODES)("failure mode $number ($title) does not break Vivarium's client", async (mode) => {
    const failure = await torture(mode, mode.careful(VIVARIUM)!, { first: 1, count: 5, target });
    expect(failure).toBe(undefined);
  });
});

// Version 1.2.1 has no recipes, so eleven modes apply. It fails these:
// 12: it learns of an expiry only from a server, so not during a partition.
// 18: a new session cannot be given the last zxid of an earlier one.
// 22: it restores all watches in one request, and retries without delay when the server closes the connection.
// 30: it never gives up a session that no server accepts.
// The naive code of mode 16 also hangs with it: a request made while disconnected never completes if the session has expired.
test("node-zookeeper-client fails exactly its four known failure modes", async () => {
  const file = new URL("./node-zookeeper-client.mjs", import.meta.url).href;
  const { adapter } = (await import(file)) as { readonly adapter: Adapter };
  const failed: number[] = [];
  let survived = 0;
  for (const mode of MODES) {
    const body = mode.careful(adapter);
    if (body === undefined) continue;
    if ((await torture(mode, body, { first: 1, count: 1 })) === undefined) survived++;
    else failed.push(mode.number);
  }
  expect([failed, survived]).toEqual([[12, 18, 22, 30], 7]);
});
