/** As core/base/warnings.ts, which the checker may not import. */
declare const process: { emitWarning?(message: string, options: object): void } | undefined;

const warned: Set<string> = new Set();

/** Emits one process warning for each name other than `steps`. */
export function warnOfUnknownLimits(limits: object): void {
  for (const [name, value] of Object.entries(limits)) {
    if (name === "steps" || value === undefined || warned.has(name) || typeof process === "undefined") continue;
    warned.add(name);
    const message = `The linearizability checker ignores the unknown option "${name}". Its only option is "steps".`;
    process.emitWarning?.(message, { type: "VivariumWarning" });
  }
}
