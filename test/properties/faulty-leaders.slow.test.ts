import { expect, test } from "vitest";
import { Prng } from "../../core/base/prng.ts";
import { DEFAULT_ENSEMBLE_CONFIG } from "../../core/config.ts";
import { ROUND_MAX } from "../../core/election/messenger.ts";
import { Peer } from "../../core/server/peer/peer.ts";
import type { EnsembleOptions } from "../../sim/ensemble/ensemble.ts";
import { FAST_NETWORK } from "../../sim/world/network/network.ts";
import type { TroubleName } from "../../sim/scenario/troubles.ts";
import { faultsOf, TROUBLE_NAMES } from "../../sim/scenario/troubles.ts";
import { newEnsemble, settledEnsemble } from "../support/simulated.ts";
import { fullOnly, sized } from "../support/size.ts";

/** Whether a new ensemble elects a leader although its highest ids, which are elected first, have permanent faults. */
function findsLeader(servers: number, troubles: readonly TroubleName[]): boolean {
  const ensemble = newEnsemble({ servers });
  const { voters } = ensemble;
  const healthy = voters.slice(0, -troubles.length);
  troubles.forEach((trouble, i) => {
    const host = voters.at(-1 - i)!;
    const others = voters.filter((name) => name !== host);
    for (const fault of faultsOf(trouble, host, others, new Prng(i))) ensemble.strike(fault);
  });
  ensemble.start();
  return ensemble.settle(12_000, healthy);
}

/** A server with faulty links to only some peers may lead without them. Campaigns check that case. */
const NAMES = TROUBLE_NAMES.filter((name) => name !== "partial partition");

test("a healthy quorum elects a leader, whatever is wrong with each of the other servers (L3)", () => {
  const failed: string[] = [];
  for (const one of NAMES) {
    for (const other of NAMES) {
      if (!findsLeader(5, [one, other])) failed.push(`${one}, ${other}`);
      if (!findsLeader(7, [one, other, one])) failed.push(`${one}, ${other}, ${one}`);
    }
  }
  expect(failed).toEqual([]);
});

test("a candidate that only some voters can reach does not keep winning elections on their votes (L3)", () => {
  const ensemble = settledEnsemble({ servers: 5 });
  expect(ensemble.leader()).toBe("server5");
  ensemble.crash("server4");
  ensemble.partition([["server5"], ["server1", "server2"]]);
  expect(ensemble.settle(12_000, ["server1", "server2", "server3"])).toBe(true);
});

test.each(["server1", "server2"])(
  "%s joins a leader whose election port is unreachable, on a follower's word (L3)",
  (late) => {
    const ensemble = settledEnsemble();
    const leader = ensemble.leader()!;
    expect(leader).toBe("server3");
    ensemble.strike({ kind: "refuse", host: leader, port: "election", how: "refused", lasts: Infinity });
    ensemble.strike({ kind: "crash", host: late, seed: 0, down: 50 });
    expect(ensemble.settle(12_000)).toBe(true);
    expect(ensemble.leader()).toBe(leader);
  },
);

/** Boots members that pass each notification to `ignores` before they read it. */
const bootIgnoring = (ignores) => (config, seed) => {
  const peer = new Peer(config, seed);
  const screen = peer.electionHost.screen.bind(peer.electionHost);
  peer.electionHost.screen = (cx, from, n) => (ignores(from, peer.myId, n) ? "ignored" : screen(cx, from, n));
  return peer;
};

test("a wiped member does not rejoin on the word of one follower that has no record of it (R4)", () => {
  let isLost = (_from, _to) => false;
  let lost = 0;
  const boot = bootIgnoring((from, to) => isLost(from, to) && ++lost > 0);
  const ensemble = newEnsemble({ servers: 5, boot });
  const others = ["server1", "server3", "server4", "server5"];
  ensemble.start(...others);
  expect(ensemble.settle(10_000, others)).toBe(true);
  isLost = (_from, to) => to === 1;
  ensemble.start("server2");
  expect(ensemble.settle(10_000)).toBe(true);
  ensemble.until(() => false, 2000);
  expect(ensemble.host("server1").actor.electionHost.report().joined).not.toContain(2);
  ensemble.strike({ kind: "refuse", host: ensemble.leader(), port: "election", how: "refused", lasts: Infinity });
  isLost = (from, to) => (to === 1 && from !== 2) || (to === 2 && from !== 1);
  ensemble.strike({ kind: "loseDisk", host: "server2", down: 100 });
  ensemble.until(() => false, 300);
  expect(ensemble.until(() => ensemble.host("server2").actor?.serving, 20_000)).toBe(false);
  expect(lost).toBeGreaterThan(0);
});

test("a corrupt notification with the highest round does not stop later elections (L3)", () => {
  let corrupts = true;
  const boot = bootIgnoring((_from, _to, n) => {
    if (corrupts) n.round = ROUND_MAX;
    corrupts = false;
    return false;
  });
  const ensemble = newEnsemble({ boot });
  ensemble.start();
  for (let i = 0; i < 5; i++) {
    expect(ensemble.settle(12_000)).toBe(true);
    ensemble.strike({ kind: "crash", host: ensemble.leader(), seed: 0, down: 50 });
    ensemble.until(() => false, 100);
  }
  expect(corrupts).toBe(false);
});

test("two servers do not keep following a dead leader because of each other's notifications (L3)", () => {
  const ensemble = settledEnsemble({
    // A looking server finds the leader down before the follower has given up on it.
    config: { tickTime: 2000 },
    ensemble: DEFAULT_ENSEMBLE_CONFIG,
  });
  expect(ensemble.leader()).toBe("server3");
  ensemble.strike({ kind: "refuse", host: "server3", port: "election", how: "refused", lasts: Infinity });
  ensemble.strike({ kind: "crash", host: "server1", seed: 0, down: 50 });
  ensemble.until(() => false, 6000);
  ensemble.isolate("server3");
  expect(ensemble.until(() => ensemble.leader() === "server2", 60_000)).toBe(true);
  expect(ensemble.settle(1000, ["server1", "server2"])).toBe(true);
});

test("two servers that are partitioned from each other both follow the leader that they elect (L3)", () => {
  const ensemble = settledEnsemble({ servers: 5 });
  ensemble.crash("server4");
  ensemble.partition([["server1"], ["server2"]]);
  ensemble.strike({ kind: "crash", host: "server5", seed: 0, down: 50 });
  ensemble.until(() => false, 1000);
  expect(ensemble.settle(12_000, ["server1", "server2", "server3", "server5"])).toBe(true);
});

/** A server that exits is started again `after` microseconds later. */
function restartAfter(after: number): EnsembleOptions["onExit"] {
  return (host, { kind }) => kind !== "crashed" && host.startLater(after);
}

test.each([600, 1200, 1800, 2400])(
  "two servers agree on one leader, although a voter with a failing disk votes for each, %i ms apart (L3)",
  (apart) => {
    for (const after of [35_000, 95_000, 110_000, 185_000]) {
      const ensemble = settledEnsemble({ onExit: restartAfter(after) });
      for (const fault of faultsOf("epoch write fails", "server1", [], new Prng(1))) ensemble.strike(fault);
      ensemble.strike({ kind: "crash", host: "server1", seed: 0, down: 30 });
      ensemble.strike({ kind: "crash", host: "server3", seed: 0, down: 50 });
      ensemble.until(() => false, apart);
      ensemble.strike({ kind: "crash", host: "server2", seed: 0, down: 50 });
      ensemble.until(() => false, 200);
      expect([after, ensemble.settle(12_000, ["server2", "server3"])]).toEqual([after, true]);
    }
  },
);

/** `from>to`: traffic in that direction is blocked. */
const BLOCKED_LINKS = "2>4 4>2 3>4 4>5 1>5 5>1 5>3";

test("a quorum forms although each of two candidates can be followed by only one other server (L3)", () => {
  const lost: number[] = [];
  for (let seed = 1; seed <= sized(5, 40); seed++) {
    const ensemble = settledEnsemble({
      seed,
      servers: 5,
      // With long ticks the servers time out one by one, so some are LOOKING while others try to follow.
      config: { tickTime: 1000 },
      network: { ...FAST_NETWORK, latency: [20, 6000], connectTimeout: [100_000, 400_000] },
    });
    for (const line of BLOCKED_LINKS.split(" ")) {
      const [from, to] = line.split(">").map((id) => `server${id}`) as [string, string];
      ensemble.strike({ kind: "block", from, to, lasts: Infinity });
    }
    for (const host of ["server4", "server5"]) ensemble.strike({ kind: "crash", host, seed: 0, down: 50 });
    ensemble.until(() => false, 100);
    if (!ensemble.until(() => ensemble.led().length >= 3, 100_000)) lost.push(seed);
  }
  expect(lost).toEqual([]);
});

/** A minority has permanent faults, and the others crash and restart at random. True if they then elect a leader. */
function recovers(seed: number): boolean {
  const prng = new Prng(seed);
  const pick = <T>(from: readonly T[]): T => from[prng.below(from.length)]!;
  const servers = pick([3, 3, 5, 5, 7]);
  const ensemble = newEnsemble({ seed, servers, onExit: restartAfter(5000 + prng.below(400_000)) });
  ensemble.start();
  if (prng.chance(2, 3)) ensemble.settle(10_000);
  const healthy = [...ensemble.voters];
  const faulty: string[] = [];
  const trouble = pick(NAMES);
  for (let left = 1 + prng.below((servers - 1) / 2); left > 0; left--) {
    const [host] = healthy.splice(prng.below(healthy.length), 1) as [string];
    faulty.push(host);
    for (const fault of faultsOf(prng.chance(1, 2) ? trouble : pick(NAMES), host, [], prng)) ensemble.strike(fault);
    if (prng.chance(1, 2)) ensemble.strike({ kind: "crash", host, seed: 0, down: 10 + prng.below(200) });
  }
  for (let left = prng.below(8); left > 0; left--) {
    const down = prng.below(prng.chance(1, 3) ? 5000 : 200);
    ensemble.strike({ kind: "crash", host: pick(healthy), seed: 0, down });
    ensemble.until(() => false, prng.below(prng.chance(1, 3) ? 4000 : 300));
  }
  ensemble.until(() => false, 5200);
  // With a quorum that follows it, a faulty server may go on leading.
  return ensemble.settle(25_000, healthy) || faulty.includes(ensemble.leader() ?? "");
}

test.each([0, ...fullOnly(100)])(
  "healthy servers elect a leader after restarts at random times (L3, from seed %i)",
  (first) => {
    const lost = Array.from({ length: sized(15, 100) }, (_, i) => first + i).filter((seed) => !recovers(seed));
    expect(lost).toEqual([]);
  },
);
