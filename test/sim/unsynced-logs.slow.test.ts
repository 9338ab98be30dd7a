/** An ensemble with forceSync=no, whose members all lose power. */
import { expect, test } from "vitest";
import type { Peer } from "../../core/server/peer/peer.ts";
import type { Simulator } from "../../sim/index.ts";
import { runScenario, scenario } from "../../sim/index.ts";
import { sample } from "../support/size.ts";

const HOSTS = ["server1", "server2", "server3"];
const SEEDS = Array.from({ length: 60 }, (_, seed) => seed);

test.each(["nothing", "prefix", "sectors", "mixed"] as const)(
  "forceSync=no: after a power loss of all members (%s), they serve again without a repair",
  (power) => {
    for (const seed of sample(SEEDS, 10)) {
      const steps = Array.from({ length: 80 }, (_, i) => ({
        at: 400 + 5 * i,
        op: "create" as const,
        path: `/n${i}`,
        data: 200,
      }));
      const crashes = HOSTS.flatMap((host, i) => [
        {
          when: { at: 600 + 3 * seed },
          fault: { kind: "crash", host, power, seed: 3 * seed + i, down: 20 + 10 * ((seed + i) % 3) } as const,
        },
        // The next start knows of no power loss, and must accept what the last one left.
        { when: { at: 2000 + 300 * i }, fault: { kind: "crash", host, seed, down: 20 } as const },
      ]);
      const errors: string[] = [];
      let isFuzzy = false;
      let world!: Simulator;
      const { violation, marks } = runScenario(
        scenario({
          seed,
          clients: [{ steps }],
          calmAt: 3000,
          config: { forceSync: false, snapCount: seed % 2 === 0 ? 20 : 1000, txnLogSizeLimit: 2048 },
          faults: crashes,
        }),
        {
          brief: true,
          budget: { givesUp: [{ what: "durability", hosts: HOSTS, because: "forceSync=no" }] },
          listeners: [
            {
              fact() {},
              log(host, level, message) {
                // Such a snapshot holds effects of lost txns, which the other members may lack.
                isFuzzy ||= message.startsWith("the logs end before the snapshot does");
                if (level === "error" && !(isFuzzy && message.startsWith("the tree differs")))
                  errors.push(`${host}: ${message}`);
              },
            },
          ],
          attach(attached) {
            world = attached;
            for (const host of HOSTS)
              world.host(host).disk.fail({ verb: "sync", name: "version-2/log.", error: "lost", times: Infinity });
          },
        },
      );
      expect({ seed, violation, errors }).toEqual({ seed, violation: undefined, errors: [] });
      expect(marks.has("repaired from a leader"), `seed ${seed}`).toBe(false);
      const ends = HOSTS.map((host) => {
        const { serving, database } = world.host(host).actor as Peer;
        return { serving, digest: database?.tree.treeDigest.to53() };
      });
      expect(ends, `seed ${seed}`).toEqual(HOSTS.map(() => ({ serving: true, digest: ends[0]!.digest })));
    }
  },
);
