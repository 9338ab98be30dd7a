/** Calls that are repeated, against an ensemble that loses connections, messages and leaders. */
import { expect, test } from "vitest";
import type { Address } from "../../../core/actor.ts";
import { Prng } from "../../../core/base/prng.ts";
import { Client } from "../../../core/client/client.ts";
import { DEFAULT_CLIENT_CONFIG } from "../../../core/client/config.ts";
import type { ZooKeeperError } from "../../../core/client/errors.ts";
import { create, getChildren2, getData, remove, setData } from "../../../core/client/operations.ts";
import type { Operation } from "../../../core/client/operations.ts";
import { Repeater } from "../../../core/client/repeating.ts";
import { Peer } from "../../../core/server/peer/peer.ts";
import { Ensemble } from "../../../sim/ensemble/ensemble.ts";
import type { EnsembleOptions } from "../../../sim/ensemble/ensemble.ts";
import { FAST_NETWORK } from "../../../sim/index.ts";
import type { Fault, NetworkProfile, ScheduledFault } from "../../../sim/index.ts";

const FAULTS_UNTIL = 8000;
/** So that a virtual second holds few calls. */
const SLOW_NETWORK: NetworkProfile = { ...FAST_NETWORK, latency: [1000, 4000] };

/** Asks again and again by way of a {@link Repeater}. */
class Application {
  readonly #ensemble: Ensemble;
  readonly #repeater: Repeater;
  readonly #submit;
  readonly #later = (f) => this.#ensemble.world.at(Math.ceil(this.#ensemble.world.now / 1000), f);

  constructor(ensemble: Ensemble, name: string) {
    this.#ensemble = ensemble;
    const config = { ...DEFAULT_CLIENT_CONFIG, servers: ensemble.clientAddresses as Address[], reconnectDelayMax: 50 };
    const sink = { stateChanged: () => {}, watchFired: () => {} };
    const client = new Client({ ...config, sessionTimeout: 2000, expireLocally: false }, ensemble.world.seed, sink);
    const host = ensemble.world.addHost({ name, boot: () => client });
    host.start();
    this.#submit = (call) => host.run((cx) => client.submit(cx, call.operation, call, "retried"));
    const submitAhead = (calls, release) =>
      host.run((cx) => {
        for (const call of calls) client.submit(cx, call.operation, call, "ahead");
        if (release) client.releaseCalls(cx);
      });
    this.#repeater = new Repeater({ client, submitAhead, later: this.#later });
  }

  ask<T>(operation: Operation<T>, done: (value: T | undefined, error: ZooKeeperError | undefined) => void): void {
    const settle = (value: T | undefined, error: ZooKeeperError | undefined): void =>
      this.#later(() => done(value, error));
    const call = this.#repeater.track(operation, {
      resolve: (value) => settle(value, undefined),
      reject: (error) => settle(undefined, error),
    });
    this.#submit(call);
  }

  /** Runs the world until the answer is there. */
  answer<T>(operation: Operation<T>): T {
    let answer: { readonly value: T | undefined; readonly error: ZooKeeperError | undefined } | undefined;
    this.ask(operation, (value, error) => (answer = { value, error }));
    this.#ensemble.until(() => answer !== undefined, 60_000);
    expect(answer?.error).toBe(undefined);
    return answer!.value as T;
  }
}

function storm(seed: number): ScheduledFault[] {
  const prng = new Prng(seed);
  const faults: ScheduledFault[] = [];
  for (let at = 1000; at < FAULTS_UNTIL; at += 20 + prng.below(300)) {
    const server = `server${1 + prng.below(3)}`;
    const kinds: Fault[] = [
      { kind: "cut", from: "producer", to: server, how: "reset" },
      { kind: "cut", from: server, to: "producer", how: "half" },
      { kind: "block", from: server, to: "producer", lasts: prng.below(300) },
      { kind: "crash", host: server, seed: prng.next(), down: prng.below(300) },
    ];
    faults.push({ when: { at }, fault: kinds[prng.below(kinds.length)]! });
  }
  return faults;
}

/** What became of a producer's calls, one after another: three kinds in turn. */
interface Produced {
  readonly confirmed: number[];
  readonly unknown: number[];
}

/** A consumer deletes the jobs as soon as they are there. Returns how often each was there to be taken. */
function consume(consumer: Application): Map<string, Set<number>> {
  const taken = new Map<string, Set<number>>();
  const look = (): void =>
    consumer.ask(getChildren2("/jobs"), (found) => {
      const job = found?.children[0];
      if (job === undefined) return look();
      consumer.ask(getData(`/jobs/${job}`), (read) => {
        if (read === undefined) return look();
        taken.set(job, (taken.get(job) ?? new Set()).add(read.stat.czxid));
        consumer.ask(remove(`/jobs/${job}`), look);
      });
    });
  look();
  return taken;
}

function produce(producer: Application, isOver: () => boolean): Produced {
  const produced: Produced = { confirmed: [], unknown: [] };
  const next = (i: number): void => {
    if (isOver()) return;
    const operations = [
      create(`/jobs/${i}`),
      create(`/numbered/${i}-`, "", { mode: "persistent_sequential" }),
      setData("/value", `${i}`),
    ];
    producer.ask(operations[i % 3] as Operation<unknown>, (_, error) => {
      if (error === undefined) produced.confirmed.push(i);
      else {
        expect(error).toMatchObject({ code: "CONNECTIONLOSS", outcomeUnknown: true });
        produced.unknown.push(i);
      }
      next(i + 1);
    });
  };
  next(0);
  return produced;
}

test("a retried call takes effect exactly once, or fails with an unknown outcome", () => {
  let unknown = 0;
  for (let seed = 1; seed <= 6; seed++) {
    const boot: EnsembleOptions["boot"] = (config, bootSeed) => new Peer(config, bootSeed);
    const ensemble = new Ensemble({ seed, servers: 3, faults: storm(seed), network: SLOW_NETWORK, boot });
    ensemble.start();
    expect(ensemble.settle(900)).toBe(true);
    const [producer, consumer] = [new Application(ensemble, "producer"), new Application(ensemble, "consumer")];
    for (const path of ["/jobs", "/numbered", "/value"]) producer.answer(create(path));
    const taken = consume(consumer);
    const { world } = ensemble;
    const produced = produce(producer, () => world.now > FAULTS_UNTIL * 1000);
    world.run({ until: FAULTS_UNTIL + 5000 });

    const numbered = producer.answer(getChildren2("/numbered")).children.map((name) => Number(name.split("-")[0]));
    const { version } = producer.answer(getData("/value")).stat;
    const timesDone = (i: number): number =>
      i % 3 === 0 ? (taken.get(`${i}`)?.size ?? 0) : numbered.filter((each) => each === i).length;
    const wrong = [
      ...produced.confirmed.filter((i) => i % 3 !== 2 && timesDone(i) !== 1),
      ...produced.unknown.filter((i) => i % 3 !== 2 && timesDone(i) > 1),
    ];
    expect(wrong, `seed ${seed}`).toEqual([]);
    const sets = (list: readonly number[]): number => list.filter((i) => i % 3 === 2).length;
    expect(version).toBeGreaterThanOrEqual(sets(produced.confirmed));
    expect(version).toBeLessThanOrEqual(sets(produced.confirmed) + sets(produced.unknown));
    expect(produced.confirmed.length).toBeGreaterThan(50);
    unknown += produced.unknown.length;
  }
  // The storm was one.
  expect(unknown).toBeGreaterThan(10);
});
