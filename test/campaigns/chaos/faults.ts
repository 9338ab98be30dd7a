/** The fault of each round: a sequence of fault records, with the progress expected in between. {@link settle} heals it. */
import { setTimeout as delay } from "node:timers/promises";
import type { Prng } from "../../../core/base/prng.ts";
import { pick } from "../../../sim/base/random.ts";
import type { Ensemble, Member } from "../../interop/support/ensemble.ts";
import { CLIENTS } from "../../interop/support/ensemble.ts";
import type { ServerKind } from "../../interop/support/servers.ts";
import type { Load } from "./load.ts";
import { strike } from "./members.ts";

export interface World {
  readonly ensemble: Ensemble;
  readonly load: Load;
  readonly prng: Prng;
  /** Whether a member that is down restarts as our server or as Apache's. */
  readonly kindOf: (member: Member) => ServerKind;
  /** Milliseconds within which a write must succeed while a quorum is connected. */
  readonly progress: number;
}

export interface Fault {
  readonly name: string;
  /** With fewer voters the fault would leave no quorum. */
  readonly votersMin?: number;
  readonly run: (world: World) => Promise<void>;
}

const SERVE_TIMEOUT = 60_000;
const HOLD_MIN = 500;
const HOLD_MAX = 3000;
const DELAY_MAX = 150;

/** Heals all faults, restarts the members that are down, and waits until all serve and a write succeeds. */
export async function settle({ ensemble, load, kindOf, progress }: World): Promise<void> {
  await strike(ensemble, { kind: "heal" });
  for (const member of ensemble.members) {
    if (!member.running) member.launch(kindOf(member));
  }
  await ensemble.awaitServing(SERVE_TIMEOUT);
  await load.awaitProgress(progress);
}

const leaderOf = ({ ensemble }: World): Promise<Member> => ensemble.awaitLeader(SERVE_TIMEOUT);

async function followerOf(world: World): Promise<Member> {
  const leader = await leaderOf(world);
  return pick(
    world.prng,
    world.ensemble.members.filter((member) => member !== leader && member.running),
  );
}

const hold = ({ prng }: World): Promise<void> => delay(HOLD_MIN + prng.below(HOLD_MAX - HOLD_MIN));

const progress = (world: World): Promise<void> => world.load.awaitProgress(world.progress);

const lasts = Infinity;

const kill = ({ ensemble }: World, ...members: readonly Member[]): Promise<void> =>
  strike(ensemble, ...members.map(({ name }) => ({ kind: "crash", host: name, seed: 0, down: lasts }) as const));

const pause = ({ ensemble }: World, { name }: Member): Promise<void> =>
  strike(ensemble, { kind: "pause", host: name, lasts });

const block = ({ ensemble }: World, from: string, to: string): Promise<void> =>
  strike(ensemble, { kind: "block", from, to, lasts });

const cut = ({ ensemble }: World, from: string, to: string): Promise<void> =>
  strike(ensemble, { kind: "cut", from, to, how: "reset" });

const partition = ({ ensemble }: World, one: string, ...others: readonly string[]): Promise<void> =>
  strike(ensemble, { kind: "partition", groups: [[one], others], lasts });

const isolate = (world: World, member: Member): Promise<void> =>
  partition(world, member.name, ...othersOf(world, member).map(({ name }) => name));

function othersOf({ ensemble }: World, member: Member): readonly Member[] {
  return ensemble.members.filter((other) => other !== member);
}

const ROUNDS: Readonly<Record<string, Fault["run"]>> = {
  async "kill the leader"(world) {
    await kill(world, await leaderOf(world));
    await progress(world);
  },
  async "kill a follower"(world) {
    await kill(world, await followerOf(world));
    await progress(world);
  },
  async "kill the leader, and the next one"(world) {
    const first = await leaderOf(world);
    await kill(world, first);
    const second = await world.ensemble.awaitLeader(SERVE_TIMEOUT, first);
    first.launch(world.kindOf(first));
    await delay(world.prng.below(500));
    await kill(world, second);
    await progress(world);
  },
  async "kill leader and follower together"(world) {
    const [leader, follower] = [await leaderOf(world), await followerOf(world)];
    await kill(world, leader, follower);
    await progress(world);
  },
  async "kill a follower, and again while it catches up"(world) {
    const follower = await followerOf(world);
    await kill(world, follower);
    await progress(world);
    follower.launch(world.kindOf(follower));
    await delay(world.prng.below(600));
    await kill(world, follower);
    await progress(world);
  },
  "kill all": (world) => kill(world, ...world.ensemble.members),
  async "kill all but one"(world) {
    const spared = pick(world.prng, world.ensemble.members);
    await kill(world, ...othersOf(world, spared));
    await hold(world);
  },
  async "stop the leader cleanly"(world) {
    await strike(world.ensemble, { kind: "stop", host: (await leaderOf(world)).name });
    await progress(world);
  },

  async "pause the leader until there is another"(world) {
    await pause(world, await leaderOf(world));
    await progress(world);
    await delay(world.prng.below(1000));
  },
  async "pause a follower"(world) {
    await pause(world, await followerOf(world));
    await progress(world);
    await hold(world);
  },
  async "pause the leader for a moment"(world) {
    await pause(world, await leaderOf(world));
    await hold(world);
  },
  async "pause all for a moment"(world) {
    for (const member of world.ensemble.members) await pause(world, member);
    await hold(world);
  },

  async "cut the leader off from all servers"(world) {
    await isolate(world, await leaderOf(world));
    await progress(world);
    await delay(world.prng.below(1000));
  },
  async "cut a follower off from all servers"(world) {
    await isolate(world, await followerOf(world));
    await progress(world);
    await hold(world);
  },
  async "cut the leader and one follower apart"(world) {
    await partition(world, (await leaderOf(world)).name, (await followerOf(world)).name);
    await hold(world);
  },
  async "cut two followers apart"(world) {
    const leader = await leaderOf(world);
    const [a, b] = othersOf(world, leader) as [Member, Member];
    await partition(world, a.name, b.name);
    await hold(world);
  },
  async "cut all servers apart"(world) {
    for (const member of world.ensemble.members) await isolate(world, member);
    await hold(world);
  },
  async "nothing from the leader arrives"(world) {
    const leader = await leaderOf(world);
    for (const other of othersOf(world, leader)) await block(world, leader.name, other.name);
    await hold(world);
  },
  async "nothing arrives at the leader"(world) {
    const leader = await leaderOf(world);
    for (const other of othersOf(world, leader)) await block(world, other.name, leader.name);
    await hold(world);
  },
  async "nothing from one follower arrives at the leader"(world) {
    await block(world, (await followerOf(world)).name, (await leaderOf(world)).name);
    await hold(world);
  },

  async "break connections of the leader"(world) {
    const leader = await leaderOf(world);
    for (const other of othersOf(world, leader)) {
      if (world.prng.chance(2, 3)) await cut(world, leader.name, other.name);
    }
  },
  async "delay everything"(world) {
    const { ensemble, prng } = world;
    for (const a of ensemble.members) {
      for (const b of othersOf(world, a))
        await strike(ensemble, { kind: "slow", from: a.name, to: b.name, by: prng.below(DELAY_MAX), lasts });
    }
    await hold(world);
  },
  async "cut clients off from one server"(world) {
    const { ensemble, prng } = world;
    const member = pick(prng, ensemble.members);
    await partition(world, CLIENTS, member.name);
    await hold(world);
    await cut(world, CLIENTS, member.name);
  },
};

export const FAULTS: readonly Fault[] = Object.entries(ROUNDS).map(([name, run]) => ({
  name,
  run,
  ...(name === "kill leader and follower together" && { votersMin: 5 }),
}));
