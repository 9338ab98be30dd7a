/** Keeps SIGUSR1 from opening Node's debugger, through which every user of the machine could run code in the process. */

const INSPECT_FLAG = /(^|[\s"])--inspect([-_](brk|wait))?([=\s"]|$)/;

/** For a process that was started without `--disable-sigusr1`. A debugger that `--inspect` has opened stays. */
export function ignoreDebugSignal(): void {
  // A listener replaces Node's own handler.
  process.on("SIGUSR1", () => {});
  const flags = [process.env["NODE_OPTIONS"], ...process.execArgv].join(" ");
  if (!process.features.inspector || INSPECT_FLAG.test(flags)) return;
  // The signal may have come while Node started, and another thread may still be passing it on.
  closeDebugger();
  setImmediate(closeDebugger);
}

function closeDebugger(): void {
  const inspector = process.getBuiltinModule("node:inspector");
  if (inspector.url() !== undefined) inspector.close();
}
