/** Captures the console output of simulated processes while a run is repeated, to record it or to suppress it. */
import { format } from "node:util";
import type { RunObserver } from "../run/run.ts";
import type { Callback } from "../runtime/patch.ts";
import { running } from "../runtime/process-actor.ts";

const METHODS = ["log", "info", "debug", "warn", "error", "trace"];
let activeRuns = 0;
let restores: (() => void)[] = [];

/** `listener` returns true if the text must not be printed. */
export function captureOutput(listener: (process: string, text: string) => boolean): RunObserver {
  return {
    attach(_world, { runtime }) {
      runtime.onOutput = listener;
      if (activeRuns++ > 0) return;
      restores = [
        ...METHODS.map((name) => intercept(console, name, (args) => format(...args))),
        ...[process.stdout, process.stderr].map((stream) => intercept(stream, "write", ([chunk]) => String(chunk))),
      ];
    },
    detach() {
      if (--activeRuns === 0) for (const restore of restores) restore();
    },
  };
}

export function muted(): RunObserver {
  return captureOutput(() => true);
}

/** True inside an intercepted call, so that the stream write behind `console.log` is not captured a second time. */
let isPrinting = false;

function intercept(owner: object, name: string, textOf: (args: unknown[]) => string): () => void {
  const real = Reflect.get(owner, name) as Callback;
  // The test may assert on its spy.
  if ("mock" in real) return () => {};
  const own = Object.getOwnPropertyDescriptor(owner, name);
  const replacement = (...args: unknown[]): unknown => {
    if (isPrinting || running()?.output(textOf(args)) !== true) {
      const wasPrinting = isPrinting;
      isPrinting = true;
      try {
        return real.apply(owner, args);
      } finally {
        isPrinting = wasPrinting;
      }
    }
    if (name !== "write") return undefined;
    const written = args.at(-1);
    if (typeof written === "function") process.nextTick(written);
    return true;
  };
  Reflect.set(owner, name, replacement);
  return () => {
    if (Reflect.get(owner, name) !== replacement) return;
    if (own === undefined) Reflect.deleteProperty(owner, name);
    else Object.defineProperty(owner, name, own);
  };
}
