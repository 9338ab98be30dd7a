/** The partitioner's workloads: 50 members with a session each share N items, and then the members change. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import * as recipes from "vivarium/recipes";
import type { Cell, Workload } from "./workloads.ts";

const MEMBERS = 50;

class Team {
  readonly members: recipes.Partitioner[] = [];
  /** Calls of `work`. */
  starts = 0;
  readonly #cell: Cell;
  readonly #items: string[];
  /** By member: the number of its running tasks. */
  readonly #shares: Map<recipes.Partitioner, number> = new Map();
  #onChange = (): void => {};

  constructor(cell: Cell) {
    this.#cell = cell;
    this.#items = Array.from({ length: cell.size }, (_, i) => `shard-${i}`);
  }

  join(sessions: recipes.Sessions): void {
    const add = (count: number): void => {
      this.#shares.set(member, this.#shares.get(member)! + count);
      this.#onChange();
    };
    const member = new recipes.Partitioner(sessions, this.#cell.path, this.#items, (_, { signal }) => {
      this.starts++;
      signal.addEventListener("abort", () => add(-1));
      add(1);
    });
    this.members.push(member);
    this.#shares.set(member, 0);
  }

  leave(index: number): Promise<void> {
    return this.members.splice(index, 1)[0]!.close();
  }

  async balanced(): Promise<void> {
    const isBalanced = (): boolean => {
      const sizes = this.members.map((member) => this.#shares.get(member)!);
      return sizes.reduce((a, b) => a + b) === this.#items.length && Math.max(...sizes) - Math.min(...sizes) <= 1;
    };
    while (!isBalanced()) await new Promise<void>((resolve) => (this.#onChange = resolve));
  }
}

/** `change` gets a session that has no member yet, and resolves with the fewest items that can move. */
function workload(change: (team: Team, spare: recipes.Sessions, size: number) => Promise<number> | number): Workload {
  return {
    skips: ["curator", "other"],
    async prepare(cell) {
      const team = new Team(cell);
      const [spare, first, ...others] = await Promise.all(Array.from({ length: MEMBERS + 1 }, cell.open));
      // The first member plans.
      team.join(first!.sessions);
      while (team.starts === 0) await sleep(1);
      for (const { sessions } of others) team.join(sessions);
      await team.balanced();
      await sleep(100);
      let moves = 0;
      team.starts = 0;
      return {
        async run() {
          moves = await change(team, spare!.sessions, cell.size);
          await team.balanced();
        },
        verify() {
          assert.equal(team.starts, moves, "moved items");
          assert.equal(new Set(team.members.flatMap(({ owned }) => owned)).size, cell.size, "owned items");
        },
      };
    },
  };
}

function leaving(index: number): Workload {
  return workload(async (team) => {
    const moves = team.members[index]!.owned.length;
    await team.leave(index);
    return moves;
  });
}

export const PARTITIONER_WORKLOADS: Readonly<Record<string, Workload>> = {
  "partitioner-join": workload((team, spare, size) => {
    team.join(spare);
    return Math.floor(size / (MEMBERS + 1));
  }),
  "partitioner-leave": leaving(MEMBERS / 2),
  "partitioner-planner-leave": leaving(0),
};
