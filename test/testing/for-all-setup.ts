/** What for-all.test.ts and for-all.slow.test.ts share. */
import * as fc from "fast-check";
import { forAll } from "../../testing/fast-check.ts";
import type { SimulationError } from "../../testing/index.ts";

export const QUICK = { faults: [], servers: 1 } as const;

export const valuesOf = ({ message }: SimulationError) => /^Values: (.*)$/m.exec(message)?.[1];

/** The values that the runs of a passing test got. */
export async function drawn(options: object, arbitrary: fc.Arbitrary<unknown> = fc.nat()) {
  const seen: unknown[] = [];
  await forAll({ ...QUICK, ...options }, arbitrary, (_, value) => void seen.push(value));
  return seen;
}
