/** Adds and removes members while an ensemble serves, with Apache ZooKeeper 3.9 as leader, follower and joining member. */
import { afterEach, expect, test } from "vitest";
import type { ZooKeeper } from "../../core/client/index.ts";
import { connect } from "../../net/client/client.ts";
import { Load } from "../campaigns/chaos/load.ts";
import { Ensemble, type Member, QUICK } from "./support/ensemble.ts";
import { until } from "../support/until.ts";
import type { ServerKind } from "./support/servers.ts";
import { fullOnly } from "../support/size.ts";

const V: ServerKind = "vivarium";
const A: ServerKind = "apache";
const TIMEOUT = 30_000;

let ensemble: Ensemble | undefined;
let load: Load | undefined;
let admin: ZooKeeper | undefined;

afterEach(async () => {
  load?.abort();
  admin?.close().catch(() => {});
  await ensemble?.close();
  ensemble = load = admin = undefined;
});

const auth = [{ scheme: "digest", auth: "super:adm" }];

/** The configuration as `member` reports it. */
async function configAt(member: Member): Promise<string> {
  const zk = await connect(`127.0.0.1:${member.clientPort}`, { auth });
  try {
    await zk.sync("/");
    const { data } = await zk.getConfig();
    return Buffer.from(data!).toString();
  } finally {
    await zk.close();
  }
}

/** Expects that all `members` serve under one configuration, which lists exactly them. */
async function verify(members: readonly Member[]): Promise<void> {
  await ensemble!.awaitServing(TIMEOUT, members);
  await load!.awaitProgress(TIMEOUT);
  const first = await configAt(members[0]!);
  for (const member of members) {
    await until(`member ${member.id} has the configuration`, async () => (await configAt(member)) === first, TIMEOUT);
  }
  const named = [...first.matchAll(/^server\.(\d+)=/gm)].map(([, id]) => Number(id)).toSorted((a, b) => a - b);
  expect(named, first).toEqual(members.map(({ id }) => id));
  await load!.verify(members);
  await load!.compareTrees(members);
  expect(ensemble!.alarms()).toEqual([]);
}

test.each([
  { kinds: [A, A, V, V] as const, leads: A, what: "ours joins Java's" },
  ...fullOnly(
    { kinds: [V, V, A, A], leads: V, what: "Java's joins ours" },
    { kinds: [V, V, V, V], leads: V, what: "ours joins ours" },
  ),
])(
  "reconfig of a server in a running ensemble: $what, survives a leader crash, becomes an observer, and leaves",
  { timeout: 180_000 },
  async ({ kinds, leads }) => {
    const config = { ...QUICK, reconfigEnabled: true, standaloneEnabled: false };
    ensemble = await Ensemble.start({ kinds, joiners: [4], first: 2, absent: [3], proxied: false, config });
    const [one, two, three, four] = ensemble.members as [Member, Member, Member, Member];
    three.launch();
    await ensemble.awaitServing(TIMEOUT, [one, two, three]);
    expect((await ensemble.awaitLeader(TIMEOUT)).kind).toBe(leads);
    load = await Load.start(ensemble, { seed: 1 });
    admin = await connect(ensemble.connectString, { auth });
    await verify([one, two, three]);

    four.launch();
    await until("the joiner listens", () => four.listens(), TIMEOUT);
    await admin.reconfig({ joining: [Ensemble.lineOf(four)] });
    await verify([one, two, three, four]);

    const leader = await ensemble.awaitLeader(TIMEOUT);
    await leader.kill();
    await load.awaitProgress(TIMEOUT);
    leader.launch();
    await verify([one, two, three, four]);

    await again(() => admin!.reconfig({ joining: [Ensemble.lineOf(four, "observer")] }));
    await until("it observes", async () => (await four.mode()) === "observer", TIMEOUT);
    await verify([one, two, three, four]);

    await again(() => admin!.reconfig({ leaving: [4] }));
    await four.kill();
    await verify([one, two, three]);

    // The current leader, of either kind.
    const last = await ensemble.awaitLeader(TIMEOUT);
    await again(() => admin!.reconfig({ leaving: [last.id] }));
    await last.kill();
    await verify([one, two, three].filter((member) => member !== last));
    await load.stop();
  },
);

/** Retries a reconfig, since the leader may change meanwhile. Repeating one whose reply was lost is harmless. */
async function again(reconfig: () => Promise<unknown>): Promise<void> {
  await until(
    "reconfig succeeds",
    () =>
      reconfig().then(
        () => true,
        (error: { readonly code?: string }) => {
          if (error.code === "BADARGUMENTS") throw error;
          return false;
        },
      ),
    TIMEOUT,
  );
}
