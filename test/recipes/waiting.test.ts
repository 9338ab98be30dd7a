import { getEventListeners } from "node:events";
import { expect, test } from "vitest";
import { Signal, unlessAborted } from "../../recipes/base/waiting.ts";

test("a recipe's wait ends even if its AbortSignal aborts at the moment that its result arrives", async () => {
  const abort = new AbortController();
  const late: string[] = [];
  const promise = Promise.resolve("it");
  // Runs before the other handlers of the promise.
  promise.then(() => abort.abort(new Error("enough"))).catch(() => {});
  await expect(unlessAborted(promise, abort.signal, (value) => late.push(value))).rejects.toThrow("enough");
  expect(late).toEqual(["it"]);
});

test("many waits on one AbortSignal share one listener, and an aborted wait is cleaned up", async () => {
  const abort = new AbortController();
  const wakeup = new Signal();
  const waits = Array.from({ length: 20 }, () => wakeup.wait(abort.signal));
  // Node warns of more than ten.
  expect(getEventListeners(abort.signal, "abort")).toHaveLength(1);
  expect(wakeup.awaited).toBe(true);
  abort.abort(new Error("enough"));
  for (const wait of waits) await expect(wait).rejects.toThrow("enough");
  expect(wakeup.awaited).toBe(false);
});

test("the listener on an AbortSignal is removed when the last wait that uses it ends", async () => {
  // Node keeps a signal that depends on others for as long as it has one.
  const signal = AbortSignal.any([new AbortController().signal]);
  const wakeup = new Signal();
  const waits = [wakeup.wait(signal), wakeup.wait(signal)];
  wakeup.notify();
  await Promise.all(waits);
  await unlessAborted(Promise.resolve(), signal);
  expect(getEventListeners(signal, "abort")).toEqual([]);
});
