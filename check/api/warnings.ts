/** As core/base/warnings.ts, which the checker may not import. */
declare const process: { emitWarning?(message: string, options: object): void } | undefined;

/** Bounds the memory and the output, because a message may quote a history's data. */
const WARNINGS_MAX = 50;
const warned: Set<string> = new Set();

/** Emits each message once as a process warning. */
export function warnOnce(message: string): void {
  if (warned.has(message) || warned.size >= WARNINGS_MAX) return;
  warned.add(message);
  if (typeof process !== "undefined") process.emitWarning?.(message, { type: "VivariumWarning" });
}
