/** Sync plans for generated histories. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Zxid } from "../../../core/base/zxid.ts";
import { planSync } from "../../../core/zab/leader/sync-plan.ts";
import { stretch, z } from "./leader-bench.ts";
import { leader } from "./sync-plan-setup.ts";

/**
 * Histories as Zab makes them: a quorum promises an epoch and its best server leads; some adopt that server's history;
 * if they are a quorum, it proposes, and each logs a part of that. So txns of several epochs survive here and there.
 */
interface World {
  readonly servers: readonly (readonly Zxid[])[];
  /** Whose history the next leader has: the best of a quorum. Others may have more. */
  readonly leader: number;
}

const IDS = [0, 1, 2, 3, 4];
const mask = (bits: number): number[] => IDS.filter((id) => (bits & (1 << id)) !== 0);

const worlds: fc.Arbitrary<World> = fc
  .tuple(
    fc.array(
      fc.record({
        promising: fc.nat(31),
        adopting: fc.nat(31),
        proposed: fc.nat(4),
        logged: fc.array(fc.nat(4), { minLength: 5, maxLength: 5 }),
      }),
      { minLength: 1, maxLength: 7 },
    ),
    fc.nat(31),
  )
  .map(([epochs, last]) => {
    const servers: Zxid[][] = IDS.map(() => []);
    const adopted = IDS.map(() => 0);
    const bestOf = (ids: readonly number[]): number =>
      ids.reduce((best, id) => (isBetter(adopted, servers, id, best) ? id : best));
    epochs.forEach(({ promising, adopting, proposed, logged }, index) => {
      const epoch = index + 1;
      const quorum = mask(promising);
      if (quorum.length < 3) return;
      const best = bestOf(quorum);
      const initial = [...servers[best]!];
      const adopters = IDS.filter((id) => id === best || mask(adopting).includes(id));
      for (const id of adopters) {
        const count = adopters.length < 3 ? 0 : id === best ? proposed : Math.min(proposed, logged[id]!);
        servers[id] = [...initial, ...stretch(epoch, 1, count)];
        adopted[id] = epoch;
      }
    });
    return { servers, leader: bestOf(mask(last).length < 3 ? IDS : mask(last)) };
  });

function isBetter(adopted: readonly number[], servers: readonly Zxid[][], a: number, b: number): boolean {
  if (adopted[a] !== adopted[b]) return adopted[a]! > adopted[b]!;
  return (servers[a]!.at(-1) ?? 0) > (servers[b]!.at(-1) ?? 0);
}

test("after any sync plan, the learner has the leader's history", async () => {
  await fc.assert(
    fc.property(
      worlds,
      fc.nat(12),
      fc.boolean(),
      fc.boolean(),
      fc.boolean(),
      (world, kept, disk, mayTruncate, begun) => {
        const history = world.servers[world.leader]!;
        const forgotten = Math.max(0, history.length - kept);
        const committed = leader(history[forgotten - 1] ?? z("0:0"), history.slice(forgotten));
        const last = begun ? z("9:0") : committed.max;
        for (const log of world.servers) {
          const peer = log.at(-1) ?? z("0:0");
          const decided = planSync({ peer, last, committed, disk, mayTruncate, forced: false });
          expect(after(decided, log, history, disk)).toEqual(history);
          if (decided.kind === "trunc") expect(mayTruncate).toBe(true);
          if (decided.kind === "diff" && decided.after !== last) expect(committed.reaches(decided.after)).toBe(true);
        }
      },
    ),
    { seed: 11, numRuns: 5000 },
  );
});

function after(
  decided: ReturnType<typeof planSync>,
  log: readonly Zxid[],
  history: readonly Zxid[],
  disk: boolean,
): readonly Zxid[] {
  if (decided.kind === "snap") return history;
  const from = decided.after;
  // Whether the log on disk has the learner's last txn is found out by reading it.
  if (decided.kind === "disk" && (!disk || !history.includes(from))) return history;
  const kept = decided.kind === "trunc" ? log.filter((zxid) => zxid <= from) : log;
  return [...kept, ...history.filter((zxid) => zxid > from)];
}
