/** Validates the options that a program passes for a run. */
import { warnOnce } from "../../core/base/warnings.ts";
import { requireMutants } from "../../core/mutants.ts";
import { isThenable } from "../base/thenable.ts";
import type { RunOptions } from "../run/report.ts";

/** Returns the options to run with. Throws for mutants that would not be planted. */
export function checkedOptions<Options extends RunOptions>(options: Options): Options {
  requireMutants(options.mutants);
  if (!options.attach) return options;
  const attach: RunOptions["attach"] = (...args) => {
    if (isThenable(options.attach?.(...args)))
      warnOnce('A run does not wait for an async "attach". What follows its first await happens after the run.');
  };
  return { ...options, attach };
}
