// A rolling upgrade. Each host has an agent that brings it to the wanted release: it takes the one maintenance slot,
// drains the host, installs, and puts the host back into service. The canary goes first, and lifts a hold on the
// others once the release has run for a while. The slot is persistent, because a host whose agent dies stays drained.
//
//   /rollout/wanted      SharedValue with the wanted release
//   /rollout/agents      GroupMember of each running agent
//   /rollout/drains      Counter of drains, for a dashboard
//   /rollout/hold        exists until the canary has approved the release
//   /rollout/slot        the name of the host under maintenance, or empty
//   /rollout/hosts/NAME  { state: "serving" | "drained", release }, which the load balancer follows
import { Counter, GroupMember, Sessions, SharedValue } from "vivarium/recipes";
import { always, eventually } from "vivarium/testing";

export const BUGS = {
  // A failed read of the hold counts as "there is no hold".
  "hold-fails-open": /^the others wait for the canary: /,
  // The slot is freed by a write without a version, which is repeated after a lost reply.
  "slot-freed-twice": /^(a drained host has the slot|at most one host is drained): /,
  // A restarted agent that finds its host drained assumes that the installation had finished.
  "resume-skips-install": /^a serving host runs the release that it announces: /,
};

const HOSTS = ["ann", "bob", "cat"];
const CANARY = "ann";
const [OLD, NEW] = ["1.0", "1.1"];
const HOLD = "/rollout/hold";
const SLOT = "/rollout/slot";
const INSTALL_TIME = 500;
const SOAK_TIME = 600;
const POLL = 150;
const BACKOFF = 300;
const TEXT = { encoding: "utf8" };

const recordOf = (host) => `/rollout/hosts/${host}`;

/** Errors after which an agent reads the state again and carries on. */
const isTransient = (error) => ["CONNECTIONLOSS", "SESSIONEXPIRED", "BADVERSION"].includes(error.code);

/** A rejection handler that turns one error code into undefined. */
const ignore = (code) => (error) => (error.code === code ? undefined : Promise.reject(error));

class Agent {
  /** `machine` is the host's disk, which survives a restart of the agent. */
  constructor({ name, connect, sleep, log }, machine, bug) {
    Object.assign(this, { name, sleep, log, machine, bug });
    const quiet = { onError() {} };
    this.sessions = new Sessions((carried) => connect({ sessionTimeout: 2000, ...carried }), quiet);
    this.wanted = new SharedValue(this.sessions, "/rollout/wanted", OLD, quiet);
    this.group = new GroupMember(this.sessions, "/rollout/agents", name, null, quiet);
  }

  async run() {
    await Promise.all([this.wanted.ready(), this.group.ready()]);
    for (;;) {
      try {
        await this.step(await this.sessions.current(), new TextDecoder().decode(this.wanted.value));
      } catch (error) {
        if (!isTransient(error)) throw error;
      }
      await this.sleep(POLL);
    }
  }

  /** Does whatever is due. Each write names a version, so one that follows a stale read, or comes late, fails. */
  async step(zk, release) {
    const { data, stat } = await zk.getData(recordOf(this.name), TEXT);
    const record = { ...JSON.parse(data), version: stat.version };
    if (record.state === "drained") return this.resume(zk, record, release);
    if (record.release === release) return this.approve(zk);

    // A host without an agent may be down, and then no other host can be spared.
    if (this.group.members.size < HOSTS.length) return;
    if (await this.isHeld(zk)) return;
    const slotVersion = await this.takeSlot(zk);
    if (slotVersion !== undefined) await this.upgrade(zk, record, slotVersion, release);
  }

  async isHeld(zk) {
    if (this.name === CANARY) return false;
    const hold = zk.getData(HOLD);
    return Boolean(await hold.catch(this.bug === "hold-fails-open" ? () => undefined : ignore("NONODE")));
  }

  /** Resolves with the slot's version if this host has the slot, perhaps from a write whose reply was lost. */
  async takeSlot(zk) {
    const { data: holder, stat } = await zk.getData(SLOT, TEXT);
    if (holder === this.name) return stat.version;
    if (holder) return undefined;
    return (await zk.setData(SLOT, this.name, { version: stat.version })).version;
  }

  async upgrade(zk, record, slotVersion, release) {
    await zk
      .transaction()
      .check(SLOT, { version: slotVersion })
      .setData(recordOf(this.name), JSON.stringify({ state: "drained", release: record.release }), {
        version: record.version,
      })
      .commit();
    await new Counter(zk, "/rollout/drains").add(1);
    await this.install(release);
    await this.serve(zk, record.version + 1, slotVersion, release);
  }

  /** Recovery: an upgrade was interrupted after the drain. */
  async resume(zk, record, release) {
    const { data: holder, stat } = await zk.getData(SLOT, TEXT);
    if (holder !== this.name) return;
    if (this.bug !== "resume-skips-install") await this.install(release);
    await this.serve(zk, record.version, stat.version, release);
  }

  async install(release) {
    if (this.machine.release === release) return;
    this.log(`installs ${release}`);
    await this.sleep(INSTALL_TIME);
    this.machine.release = release;
  }

  /** Puts the host back into service, and frees the slot. */
  async serve(zk, version, slotVersion, release) {
    const serving = JSON.stringify({ state: "serving", release });
    const transaction = zk.transaction().setData(recordOf(this.name), serving, { version });
    if (this.bug === "slot-freed-twice") {
      await this.insist((current) =>
        current.transaction().setData(recordOf(this.name), serving).setData(SLOT, "").commit(),
      );
    } else {
      await transaction.setData(SLOT, "", { version: slotVersion }).commit();
    }
  }

  /** The canary lifts the hold once it has served for a while. */
  async approve(zk) {
    if (this.name !== CANARY || this.machine.release === OLD || !(await zk.exists(HOLD))) return;
    await this.sleep(SOAK_TIME);
    await this.insist((current) => current.delete(HOLD).catch(ignore("NONODE")));
  }

  /** Repeats a write until it is answered. Only for writes that may be applied twice. */
  async insist(write) {
    for (;;) {
      try {
        return await write(await this.sessions.current());
      } catch (error) {
        if (!isTransient(error)) throw error;
        await this.sleep(BACKOFF);
      }
    }
  }
}

/** All hosts serve the old release, and an operator has just asked for the new one. */
async function prepare(world) {
  const zk = await world.connect();
  const transaction = zk.transaction().create("/rollout").create("/rollout/hosts");
  for (const host of HOSTS) transaction.create(recordOf(host), JSON.stringify({ state: "serving", release: OLD }));
  await transaction.create(SLOT, "").create(HOLD).create("/rollout/wanted", NEW).commit();
  await zk.close();
}

function declareProperties(world, machines) {
  const dataOf = (path) => world.tree(path).get(path)?.data;
  const record = (host) => JSON.parse(dataOf(recordOf(host)));
  const drained = () => HOSTS.filter((host) => record(host).state === "drained");

  always(world, "at most one host is drained", () => drained().length <= 1);
  always(world, "a drained host has the slot", () => drained().every((host) => dataOf(SLOT) === host));
  always(
    world,
    "the others wait for the canary",
    () => !world.tree(HOLD).has(HOLD) || drained().every((host) => host === CANARY),
  );
  always(world, "a serving host runs the release that it announces", () =>
    HOSTS.every((host) => record(host).state !== "serving" || record(host).release === machines[host].release),
  );
  eventually(
    world,
    "the rollout ends",
    () => !dataOf(SLOT) && HOSTS.every((host) => record(host).state === "serving" && record(host).release === NEW),
    { within: 20_000 },
  );
}

/** The body for `simulate`, with one of BUGS or without a bug. */
export function service(bug) {
  return async (world) => {
    await prepare(world);
    const machines = Object.fromEntries(HOSTS.map((host) => [host, { release: OLD }]));
    declareProperties(world, machines);
    const main = (environment) => new Agent(environment, machines[environment.name], bug).run();
    for (const name of HOSTS) world.process(name, main, { daemon: true, restartAfter: 100 });
  };
}
