import { getEventListeners } from "node:events";
import { expect, test } from "vitest";
import { Signal, unlessAborted } from "../../recipes/waiting.ts";

test("a wait ends also when its signal aborts just as what it waits for has come", async () => {
  const abort = new AbortController();
  const late: string[] = [];
  const promise = Promise.resolve("it");
  // Runs first of what waits for the promise.
  promise.then(() => abort.abort(new Error("enough"))).catch(() => {});
  await expect(unlessAborted(promise, abort.signal, (value) => late.push(value))).rejects.toThrow("enough");
  expect(late).toEqual(["it"]);
});

test("many wait for one signal, and whoever gives up leaves nothing behind", async () => {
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

test("a signal that nobody waits for any more has no listener", async () => {
  // Node keeps a signal that depends on others for as long as it has one.
  const signal = AbortSignal.any([new AbortController().signal]);
  const wakeup = new Signal();
  const waits = [wakeup.wait(signal), wakeup.wait(signal)];
  wakeup.notify();
  await Promise.all(waits);
  await unlessAborted(Promise.resolve(), signal);
  expect(getEventListeners(signal, "abort")).toEqual([]);
});
