/** Sessions that write and read throughout a fault, and record a history for the linearizability checker. */
import { setTimeout as delay } from "node:timers/promises";
import { findOrder, type Operation, zookeeper } from "../../../check/index.ts";
import type { ZooKeeperInput, ZooKeeperOutput } from "../../../check/index.ts";
import { isZooKeeperError, type ZooKeeper } from "../../../core/client/index.ts";
import { connect } from "../../../net/client/client.ts";
import { until } from "../../support/until.ts";

const SESSIONS_PER_SERVER = 2;
const PACE = 20;
/** A write of the register fills more than one packet. */
const REGISTER_BYTES = 2000;
const REGISTER = "/register";
const NODES = "/nodes";
const TIMEOUT = 90_000;

/** The longest times without an acknowledged write, in ms. */
export interface Waits {
  /** Of all sessions together. */
  readonly outage: number;
  /** Of one session. */
  readonly longestWait: number;
}

export class Clients {
  readonly #servers: readonly string[];
  readonly #history: Operation<ZooKeeperInput, ZooKeeperOutput>[] = [];
  /** For each session, when its writes were acknowledged. */
  readonly #acknowledged: number[][] = [];
  readonly #loops: Promise<void>[] = [];
  #running = true;
  #failure: unknown;

  private constructor(servers: readonly string[]) {
    this.#servers = servers;
  }

  /** Sessions begin evenly spread over `servers`, and may then move to any. */
  static async start(servers: readonly string[]): Promise<Clients> {
    const clients = new Clients(servers);
    for (let id = 0; id < servers.length * SESSIONS_PER_SERVER; id++) {
      const zk = await connect(servers[id % servers.length]!);
      await zk.updateServerList(servers.join(","));
      if (id === 0) for (const path of [REGISTER, NODES]) await clients.#create(id, zk, path);
      clients.#acknowledged.push([]);
      clients.#loops.push(clients.#loop(id, zk).catch((error: unknown) => void (clients.#failure ??= error)));
    }
    return clients;
  }

  /** A session that expires ends the run: no fault lasts as long as the session timeout. */
  async #loop(id: number, zk: ZooKeeper): Promise<void> {
    let round = 0;
    while (this.#running) {
      round += 1;
      await this.#create(id, zk, `${NODES}/${id}-${round}`);
      const version = (await this.#read(id, zk))?.version ?? -1;
      const input = {
        f: "setData",
        path: REGISTER,
        data: `${id}-${round}`,
        version: round % 2 ? version : -1,
      } as const;
      await this.#record(id, input, async () => {
        const stat = await zk.setData(REGISTER, input.data.padEnd(REGISTER_BYTES), { version: input.version });
        return { version: stat.version };
      });
    }
    await zk.close();
  }

  async #create(id: number, zk: ZooKeeper, path: string): Promise<void> {
    await this.#record(id, { f: "create", path }, async () => ({ path: await zk.create(path) }));
  }

  #read(id: number, zk: ZooKeeper): Promise<ZooKeeperOutput | undefined> {
    return this.#record(id, { f: "getData", path: REGISTER }, async () => {
      await zk.sync(REGISTER);
      const { data, stat } = await zk.getData(REGISTER, { encoding: "utf8" });
      return { data: data?.trimEnd() ?? "", version: stat.version };
    });
  }

  async #record(
    process: number,
    input: ZooKeeperInput,
    call: () => Promise<ZooKeeperOutput>,
  ): Promise<ZooKeeperOutput | undefined> {
    const called = performance.now();
    const output = await call().catch((error: unknown): ZooKeeperOutput | undefined => {
      if (isZooKeeperError(error, "BADVERSION")) return { error: error.code };
      if (isZooKeeperError(error, "CONNECTIONLOSS")) return undefined;
      throw error;
    });
    const returned = output === undefined ? Infinity : performance.now();
    this.#history.push({ process, called, returned, input, output });
    if (input.f !== "getData" && output && !output.error) this.#acknowledged[process]?.push(returned);
    await delay(PACE);
    return output;
  }

  /** How many writes were called after `since`, and have been acknowledged. */
  writesSince(since: number, process?: number): number {
    return this.#history.filter(
      (each) =>
        each.called > since &&
        (process === undefined || each.process === process) &&
        each.input.f !== "getData" &&
        each.output !== undefined &&
        each.output.error === undefined,
    ).length;
  }

  /** Waits until every session has written again, and returns the waits from `since` until then. */
  async awaitWrites(since: number): Promise<Waits> {
    const now = performance.now();
    const haveWritten = (): boolean => this.#acknowledged.every((_, id) => this.writesSince(now, id) > 0);
    await until("every session writes", () => this.#failure !== undefined || haveWritten(), TIMEOUT);
    if (this.#failure !== undefined) throw this.#failure;
    const longestGap = (times: readonly number[]): number =>
      [since, ...times.filter((time) => time > since)]
        .toSorted((a, b) => a - b)
        .reduce((longest, time, i, all) => Math.max(longest, time - (all[i - 1] ?? time)), 0);
    return {
      outage: longestGap(this.#acknowledged.flat()),
      longestWait: Math.max(...this.#acknowledged.map(longestGap)),
    };
  }

  async stop(): Promise<void> {
    this.#running = false;
    await Promise.all(this.#loops);
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Throws unless every server has every acknowledged write, and the history is linearizable. */
  async verify({ checkReads = true } = {}): Promise<{ readonly writes: number; readonly unanswered: number }> {
    const created = this.#history.flatMap(({ output }) => (output?.path?.startsWith(`${NODES}/`) ? output.path : []));
    for (const server of this.#servers) {
      const zk = await connect(server);
      if ((await this.#read(-1, zk)) === undefined) throw new Error(`${server} does not answer the last read`);
      const found = new Set((await zk.getChildren(NODES)).map((name) => `${NODES}/${name}`));
      const lost = created.filter((path) => !found.has(path));
      if (lost.length > 0) throw new Error(`${server} lacks ${lost.length} acknowledged nodes, such as ${lost[0]}`);
      await zk.close();
    }
    const operations = this.#history.filter(({ input }) => checkReads || input.f !== "getData");
    const verdict = findOrder({ operations }, zookeeper);
    if (verdict.kind === "violation") throw new Error(`the history is not linearizable: ${verdict.explanation}`);
    if (verdict.kind === "undecided") throw new Error(`the checker is undecided after ${verdict.steps} steps`);
    const unanswered = this.#history.filter(({ output }) => output === undefined).length;
    return { writes: this.writesSince(0), unanswered };
  }
}
