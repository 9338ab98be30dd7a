/**
 * Prunes the linearizability search. Operations with the same input (twins) are interchangeable, so only one order of
 * them is tried. When several could come next (are candidates), the one that returns first goes first; the others can
 * still take any later position. Without this, ten writes of unknown outcome multiply the search by a thousand.
 */
import type { Operation } from "./history.ts";
import { textOf } from "./values.ts";
import { willAllocate } from "./memory.ts";

/**
 * For each operation, the twin that precedes it if both are candidates, or -1. `operations` are in call order, the
 * first `answered` of them answered. An unanswered one may follow any with the same input; an answered one also needs
 * the same output.
 */
export function findTwins(
  operations: readonly Operation[],
  answered: number,
  isRead: (operation: number) => boolean,
): Int32Array {
  willAllocate(32 * operations.length);
  const twins = new Int32Array(operations.length).fill(-1);
  const byReturn = [...operations.keys()].sort((a, b) =>
    operations[a]!.returned === operations[b]!.returned ? a - b : operations[a]!.returned - operations[b]!.returned,
  );
  const latest = new Map<string, number>();
  for (const i of byReturn) {
    if (isRead(i)) continue;
    const { input, output } = operations[i]!;
    const inputKey = textOf(input);
    const resultKey = `${inputKey} ${textOf(output)}`;
    twins[i] = latest.get(i < answered ? resultKey : inputKey) ?? -1;
    latest.set(resultKey, i);
    latest.set(inputKey, i);
  }
  return twins;
}
