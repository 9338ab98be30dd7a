/** Runs sessions that load an ensemble, and checks each server directly against their acknowledged writes. */
import { Prng } from "../../../core/base/prng.ts";
import { readStringVector } from "../../../core/protocol/data.ts";
import type { Ensemble, Member } from "../../interop/support/ensemble.ts";
import { until } from "../../support/until.ts";
import { type Answer, dumpTree, RawClient } from "../../interop/support/raw-client.ts";
import { type FrozenWorker, Ledger } from "./ledger.ts";
import { RoamingSession } from "./roaming-session.ts";
import { HOME, Worker } from "./worker.ts";

export interface LoadOptions {
  readonly seed: number;
  readonly window?: number;
  readonly pace?: number;
}

const SESSIONS = 6;
const SESSION_TIMEOUT = 20_000;
const IMPATIENT_REQUEST_TIMEOUT = 2000;
const CONNECT_TIMEOUT = 10_000;
const NODE_LINES_SHOWN = 5;

export class Load {
  readonly ledger: Ledger = new Ledger();
  readonly #ensemble: Ensemble;
  readonly #workers: Worker[] = [];
  #roaming: RoamingSession | undefined;
  /** Ephemeral nodes of sessions that were left behind. */
  readonly #abandoned: string[] = [];

  private constructor(ensemble: Ensemble) {
    this.#ensemble = ensemble;
  }

  static async start(ensemble: Ensemble, options: LoadOptions): Promise<Load> {
    const load = new Load(ensemble);
    const prng = new Prng(options.seed);
    const { window = 4, pace = 4 } = options;
    for (let i = 0; i < SESSIONS; i++) {
      // Half of the sessions leave a stalled server, and the others wait for it.
      const timeouts = i % 2 === 0 ? { requestTimeout: IMPATIENT_REQUEST_TIMEOUT } : {};
      const own = { sessionTimeout: SESSION_TIMEOUT, window, pace, ...timeouts };
      const name = `w${i}`;
      load.#workers.push(await Worker.start(name, ensemble.connectString, load.ledger, prng.fork(name), own));
    }
    const ports = ensemble.members.map(({ publicPort }) => publicPort);
    const hasApache = () => ensemble.members.some(({ kind }) => kind === "apache");
    load.#roaming = new RoamingSession("wanderer", ports, load.ledger, SESSION_TIMEOUT, hasApache);
    return load;
  }

  /** Throws if any contradiction was recorded. */
  check(): void {
    const { problems } = this.ledger;
    if (problems.length > 0) throw new Error(problems.join("\n"));
  }

  /** Waits until a write that begins after now has been acknowledged. */
  async awaitProgress(timeout: number): Promise<void> {
    const since = performance.now();
    try {
      await until("", () => this.ledger.latestBegin > since, timeout);
    } catch {
      throw new Error(`no write succeeded within ${timeout} ms\n${this.#ensemble.tails()}`);
    }
    this.check();
  }

  async pause(): Promise<void> {
    const all = [...this.#workers, this.#roaming!];
    for (const one of all) one.pause();
    await until("the load pauses", () => all.every(({ isIdle }) => isIdle), 60_000);
  }

  resume(): void {
    for (const one of [...this.#workers, this.#roaming!]) one.resume();
  }

  /** Ends all sessions; afterwards their ephemeral nodes must be gone. */
  async stop(): Promise<void> {
    await Promise.all([...this.#workers, this.#roaming!].map((one) => one.stop()));
    this.check();
  }

  /** Stops all sessions after a failure, without further checks. */
  abort(): void {
    for (const one of [...this.#workers, this.#roaming]) one?.abort();
  }

  /** Opens a session, creates an ephemeral node, and drops the connection. The create may or may not succeed. */
  async abandon(member: Member, timeout: number): Promise<void> {
    const path = `${HOME}/abandoned-${this.#abandoned.length}`;
    const client = await RawClient.connect(member.clientPort, timeout);
    this.#abandoned.push(path);
    await client.send({ type: 1, path, data: "", acl: [{ perms: 31, scheme: "world", id: "anyone" }], flags: 1 });
    client.drop();
  }

  /** Nodes of abandoned sessions are gone from all members within `timeout` ms. */
  async awaitAbandoned(members: readonly Member[], timeout: number): Promise<void> {
    for (const member of members) {
      const client = await connectDirectly(member);
      await until(
        `abandoned sessions expire, seen at member ${member.id}`,
        async () => {
          await client.ask({ type: 9, path: "/" });
          const answers = await Promise.all(
            this.#abandoned.map((path) => client.send({ type: 3, path, watch: false })),
          );
          return answers.every((answer) => answer?.err === -101);
        },
        timeout,
      );
      await client.closeSession();
    }
    this.#abandoned.length = 0;
  }

  /** Checks that every one of `members` has all writes acknowledged so far. */
  async verify(members: readonly Member[]): Promise<void> {
    const frozen = this.ledger.freeze();
    for (const member of members) {
      const client = await connectDirectly(member);
      await client.ask({ type: 9, path: "/" });
      const found = await Promise.all(frozen.map((worker) => this.#verifyWorker(client, worker)));
      for (const problem of found.flat()) this.ledger.problem(`at member ${member.id} (${member.kind}): ${problem}`);
      await client.closeSession();
    }
    this.check();
  }

  async #verifyWorker(client: RawClient, worker: FrozenWorker): Promise<string[]> {
    const home = `${HOME}/${worker.name}`;
    const problems: string[] = [];
    const [counter, children] = await Promise.all([
      client.ask({ type: 4, path: `${home}/counter`, watch: false }),
      client.ask({ type: 8, path: `${home}/q`, watch: false }),
    ]);
    const n = Number(Buffer.from(counter.body.buffer()!).toString());
    if (n < worker.counter) problems.push(`${home}/counter is ${n}, acknowledged was ${worker.counter}`);
    const names = new Set((readStringVector(children.body) ?? []).map((name) => `${home}/q/${String(name)}`));
    const live = this.ledger.workers.find(({ name }) => name === worker.name)!;
    for (const path of worker.nodes) {
      // Those that were deleted since do not count.
      if (!names.has(path) && live.nodes.has(path)) problems.push(`${path} is lost`);
    }
    for (const path of worker.deleted) if (names.has(path)) problems.push(`${path} is back`);
    if (worker.ephemeral !== undefined) {
      const { err } = (await client.send({ type: 3, path: worker.ephemeral, watch: false })) as Answer;
      if (err !== 0 && live.ephemeral !== undefined) problems.push(`${worker.ephemeral} is gone: error ${err}`);
    }
    return problems;
  }

  /** Pauses the load, and checks that all members have the same tree, including times and session ids. */
  async compareTrees(members: readonly Member[]): Promise<void> {
    await this.pause();
    try {
      const trees: Map<string, string>[] = [];
      for (const member of members) trees.push(await treeOf(member));
      const differences = trees.slice(1).flatMap((tree, index) => {
        const name = `member ${members[index + 1]!.id} and member ${members[0]!.id}`;
        return differencesOf(tree, trees[0]!).map((line) => `${name}: ${line}`);
      });
      for (const difference of differences) this.ledger.problem(difference);
      this.check();
    } finally {
      this.resume();
    }
  }
}

function connectDirectly(member: Member): Promise<RawClient> {
  const connect = () => RawClient.connect(member.clientPort).catch(() => undefined);
  return until(`member ${member.id} (${member.kind}) takes a session`, connect, CONNECT_TIMEOUT);
}

/** Everything but /zookeeper, where each server's own view of the configuration is. */
export async function treeOf(member: Member): Promise<Map<string, string>> {
  const client = await connectDirectly(member);
  await client.authenticate("digest", "super:adm");
  await client.ask({ type: 9, path: "/" });
  const tree = await dumpTree(client);
  await client.closeSession();
  for (const path of tree.keys()) if (path.startsWith("/zookeeper")) tree.delete(path);
  return tree;
}

function differencesOf(a: ReadonlyMap<string, string>, b: ReadonlyMap<string, string>): string[] {
  const paths = new Set([...a.keys(), ...b.keys()]);
  const differing = [...paths].filter((path) => a.get(path) !== b.get(path));
  const lines = differing.slice(0, NODE_LINES_SHOWN).map((path) => `${path}:\n  ${a.get(path)}\n  ${b.get(path)}`);
  return differing.length > 0 ? [`${differing.length} nodes differ`, ...lines] : [];
}
