/** Carries out the plan of an import. Any prefix of its writes is safe, and a new plan then finds the rest. */
import { isConnectionLost, isZooKeeperError } from "../../core/client/errors.ts";
import type { CreateOptions } from "../../core/client/operations.ts";
import type { Acl } from "../../core/protocol/data.ts";
import { Perms } from "../../core/protocol/data.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { parentPath } from "../../core/tree/paths.ts";
import { CommandError } from "../shell/types.ts";
import { isOpenToAll, isProvisional, PROVISIONAL, UNFINISHED } from "./acls.ts";
import { advanceCounter, advanceVersion } from "./advance.ts";
import { bySequence, findCopies, isDisplaced, isSequential, movedTo, prefixOf } from "./displaced.ts";
import type { Session } from "./live.ts";
import { ATTEMPTS, BATCH_BYTES, BATCH_NODES, counterOf, groupBy, inspect, inWindow, isSameData } from "./live.ts";
import { findNewer, moveToEnd } from "./newer.ts";
import type { Compared, Displaced } from "./plan.ts";
import { addSubtrees, Plan, splitOff } from "./plan.ts";

export class Outcome {
  created = 0;
  appended = 0;
  readonly overwritten: Set<string> = new Set();
  /** Nodes that another client has created, changed or deleted since the preview. They stay so. */
  readonly overtaken: Set<string> = new Set();
  readonly renumbered: { readonly path: string; readonly to: string }[] = [];
  readonly advanced: Record<"counters" | "versions", number> = { counters: 0, versions: 0 };
  /** `error` is a server's code, or DISPLACED, OVERLIMIT, BEHIND, UNMOVABLE or UNREADABLE. */
  readonly failed: { readonly path: string; readonly error: string; readonly kind: string }[] = [];
  /** The first message for each kind and error, by `KIND ERROR`. */
  readonly messages: Map<string, string> = new Map();

  fail(kind: string, path: string, { code, message }: { readonly code: string; readonly message: string }): void {
    this.failed.push({ path, error: code, kind });
    if (!this.messages.has(`${kind} ${code}`)) this.messages.set(`${kind} ${code}`, message);
  }
}

const UNREADABLE = {
  code: "UNREADABLE",
  message: "this client may not read enough to compare them. Log in with addauth, and repeat the import",
};
const UNMOVABLE = { code: "UNMOVABLE", message: "-append cannot move a node that is ephemeral or has children" };
const BEHIND = { code: "BEHIND", message: "-append moves them only once the counter of their parent is restored" };

export class Importer {
  readonly #session: Session;
  readonly #plan: Plan;
  readonly #outcome: Outcome;
  /** With those that were displaced after the preview. */
  #displaced: readonly Displaced[];
  /** The paths of those later ones and their descendants. The plan no longer applies to them. */
  readonly #taken = new Set<string>();
  #identity: Omit<Acl, "perms"> | undefined;

  constructor(session: Session, plan: Plan, outcome: Outcome) {
    this.#session = session;
    this.#plan = plan;
    this.#outcome = outcome;
    this.#displaced = plan.displaced;
  }

  /** ACLs come last, because they may take this client's access away. */
  async run(): Promise<void> {
    const { choices, unchecked } = this.#plan;
    if (choices.creates) await this.#createMissing();
    await this.#advance("counters", advanceCounter);
    await this.#settleDisplaced();
    if (choices.appends) await this.#appendNewer();
    const denied = await this.#replaceData();
    await this.#advance("versions", advanceVersion);
    await this.#finishAcls();
    await this.#replaceAcls();
    await this.#replace(denied, (one) => this.#setData(one));
    for (const path of unchecked) this.#outcome.fail("node", path, UNREADABLE);
  }

  /** Requests of one session are carried out in order, so a batch need not wait for the one with its parents. */
  async #createMissing(): Promise<void> {
    const { zk, signal } = this.#session;
    const { missing, guarded } = this.#plan;
    if (guarded.size > 0) this.#identity = await identityOf(this.#session);
    const refused = new Set<ExportedNode>();
    const unsure = new Set<ExportedNode>();
    await inWindow(batchesOf(missing), async (batch) => {
      const writes = batch.map((node) => ({
        type: "create" as const,
        path: node.path,
        data: node.data,
        ...this.#optionsOf(node),
      }));
      try {
        await zk.multi(writes, { signal });
        this.#outcome.created += batch.length;
      } catch (error) {
        if (!isZooKeeperError(error) || zk.over) throw error;
        for (const node of batch) (error.outcomeUnknown ? unsure : refused).add(node);
        // Without this wait, every remaining batch would fail while there is no connection.
        if (isConnectionLost(error)) await zk.sync("/", { signal, retry: true });
      }
    });
    // One node that exists by now fails its whole batch, and the batches of its descendants.
    if (refused.size + unsure.size === 0) return;
    const rest = missing.filter((node) => refused.has(node) || unsure.has(node));
    for (const [, level] of [...groupBy(rest, ({ path }) => path.split("/").length)].sort(([a], [b]) => a - b))
      await this.#each("node", level, (node) => this.#createOne(node, unsure));
    if (this.#taken.size > 0)
      this.#displaced = [...this.#displaced, ...splitOff(missing, ({ path }) => this.#taken.has(path)).moved];
  }

  async #createOne(node: ExportedNode, unsure: Set<ExportedNode>): Promise<void> {
    const { zk, signal } = this.#session;
    const parent = parentPath(node.path);
    if (this.#taken.has(parent)) return void this.#taken.add(node.path);
    try {
      await zk.create(node.path, node.data, { ...this.#optionsOf(node), signal });
      this.#outcome.created++;
    } catch (error) {
      if (isZooKeeperError(error) && error.outcomeUnknown) unsure.add(node);
      if (!isZooKeeperError(error, "NODEEXISTS")) throw error;
      if (isSequential(node, this.#plan.recorded.get(parent))) {
        const live = await inspect(this.#session, node.path);
        const isTaken = live === undefined ? !unsure.has(node) : isDisplaced(node, live);
        if (isTaken === undefined) return this.#outcome.fail("node", node.path, UNREADABLE);
        if (isTaken) return void this.#taken.add(node.path);
      }
      if (unsure.has(node)) this.#outcome.created++;
      else this.#outcome.overtaken.add(node.path);
    }
  }

  async #advance(kind: "counters" | "versions", advance: typeof advanceCounter): Promise<void> {
    const [plan, outcome] = [this.#plan, this.#outcome];
    const noun = kind.slice(0, -1);
    const failed = new Set(outcome.failed.map(({ path }) => path));
    const all = plan.advances(kind).filter(({ path }) => !this.#taken.has(path));
    // A counter with many batches fills the window by itself.
    const turns = groupBy(all, ({ path, wanted, next }) =>
      kind === "counters" && wanted - next > BATCH_NODES ? path : "",
    );
    for (const turn of turns.values()) {
      await this.#each(noun, turn, async ({ path, wanted }) => {
        try {
          await advance(this.#session, path, wanted);
          outcome.advanced[kind]++;
        } catch (error) {
          if (!isZooKeeperError(error, "NONODE")) throw error;
          if (!failed.has(path)) outcome.overtaken.add(path);
        }
      });
    }
    if (!plan.choices[kind] || plan.choices.skipsOverLimit) return;
    const far = plan[kind].filter((one) => plan.isOverLimit(one));
    const most = far.reduce((steps, { wanted, next }) => Math.max(steps, wanted - next), 0);
    const message = `over the limit. Repeat the import with -limit ${most}, or accept that with -skip over-limit`;
    for (const { path } of far) outcome.fail(noun, path, { code: "OVERLIMIT", message });
  }

  async #settleDisplaced(): Promise<void> {
    const { choices, copies, unchecked } = this.#plan;
    if (choices.displaced === "skip" || this.#displaced.length === 0) return;
    const displaced = this.#displaced.filter(({ path }) => !unchecked.has(path)).sort(bySequence);
    if (choices.displaced !== "renumber") {
      const message =
        "newer nodes have their names. Repeat the import with -counters -renumber, or give them up with -skip displaced";
      for (const { path } of displaced) this.#outcome.fail("node", path, { code: "DISPLACED", message });
      return;
    }
    const roots = displaced.map(({ nodes }) => nodes[0]!);
    if (roots.some(({ acl }) => !isOpenToAll(acl, Perms.ALL))) this.#identity ??= await identityOf(this.#session);
    for (const [parent, siblings] of groupBy(roots, ({ path }) => parentPath(path)))
      await this.#renumber(parent, siblings);
    const back = displaced.filter(({ path }) => copies.has(path));
    for (const { path } of back) this.#outcome.renumbered.push({ path, to: copies.get(path)! });
    // The copies still lack their descendants, counters, versions and final ACLs.
    const subtrees = back.map(({ path, nodes }) => movedTo(copies.get(path)!, nodes));
    let rest = new Plan({ ...choices, data: false, acls: false, appends: false }, false);
    for (let left = subtrees; ; rest = new Plan(rest.choices, false)) {
      await addSubtrees(this.#session, rest, left);
      // A copy that a client has consumed already must not be created again.
      const missing = new Set(rest.missing);
      if (!left.some(([root]) => missing.has(root!))) break;
      left = left.filter(([root]) => !missing.has(root!));
    }
    await new Importer(this.#session, rest, this.#outcome).run();
  }

  /** A sequential create must not be repeated blindly, so after a lost connection this looks for the copies first. */
  async #renumber(parent: string, siblings: readonly ExportedNode[]): Promise<void> {
    const { zk, signal } = this.#session;
    const { copies, recorded } = this.#plan;
    const counter = recorded.get(parent)!;
    const left = (): ExportedNode[] => siblings.filter(({ path }) => !copies.has(path));
    let reason = {
      code: "DISPLACED",
      message: "they get new numbers only once the counter of their parent is restored",
    };
    let isRepeated = false;
    await this.#each("parent", [{ path: parent }], async () => {
      if (counterOf((await zk.getACL(parent, { signal })).stat) < counter) return;
      if (isRepeated && !(await findCopies(this.#session, left(), counter, copies))) return void (reason = UNREADABLE);
      isRepeated = true;
      reason = { code: "DISPLACED", message: "the connection was lost. Repeat the import" };
      await inWindow(left(), async ({ path, data, acl, ttl }) => {
        const own = isOpenToAll(acl, Perms.ALL) ? [] : [{ ...this.#identity!, perms: Perms.ALL }];
        const kind: CreateOptions =
          ttl === undefined ? { mode: "persistent_sequential" } : { mode: "persistent_sequential_with_ttl", ttl };
        try {
          copies.set(
            path,
            await zk.create(prefixOf(path), data, { ...kind, acl: [...acl, ...own, UNFINISHED], signal }),
          );
        } catch (error) {
          if (!isZooKeeperError(error) || isConnectionLost(error) || zk.over) throw error;
          reason = { code: "DISPLACED", message: `no copy could be created: ${error.message}` };
        }
      });
    });
    for (const { path } of left()) this.#outcome.fail("node", path, reason);
  }

  /** Lists the children again, because a client may have got a low number since the preview. */
  async #appendNewer(): Promise<void> {
    const [session, outcome] = [this.#session, this.#outcome];
    const isRestored = (path: string): boolean => this.#plan.restored.has(path) && !this.#taken.has(path);
    const parents = Array.from(this.#plan.recreated, ([path, counter]) => ({ path, counter }));
    for (const { path, counter } of this.#plan.missing)
      if (counter !== undefined && outcome.overtaken.has(path)) parents.push({ path, counter });
    await this.#each("parent", parents, async ({ path: parent, counter }) => {
      const newer = await findNewer(session, parent, counter, isRestored);
      if (newer.length === 0) return;
      const isBehind = counterOf((await session.zk.getACL(parent, { signal: session.signal })).stat) < counter;
      // One at a time, so that they keep their order if a move fails.
      for (const { path } of newer) {
        const result = isBehind ? "behind" : await moveToEnd(session, path);
        if (result === "moved") outcome.appended++;
        else if (result !== "gone")
          outcome.fail("node", path, { behind: BEHIND, unreadable: UNREADABLE, unmovable: UNMOVABLE }[result]);
      }
    });
  }

  /** Returns the nodes whose present ACL forbids that, and is about to be replaced. */
  async #replaceData(): Promise<Compared[]> {
    const plan = this.#plan;
    const denied: Compared[] = [];
    await this.#replace(
      plan.differing.filter((one) => plan.replacesData(one)),
      (one) =>
        this.#setData(one).catch((error: unknown) => {
          if (!isZooKeeperError(error, "NOAUTH") || !plan.replacesAcl(one)) throw error;
          denied.push(one);
        }),
    );
    return denied;
  }

  async #setData({ node, version, hasOtherData }: Compared): Promise<void> {
    const { zk, signal } = this.#session;
    if (hasOtherData ?? !isSameData((await zk.getData(node.path, { signal })).data, node.data))
      await zk.setData(node.path, node.data, { version, signal });
  }

  async #replaceAcls(): Promise<void> {
    const { zk, signal } = this.#session;
    await this.#replace(
      this.#plan.differing.filter((one) => this.#plan.replacesAcl(one)),
      ({ node, aversion }) => zk.setACL(node.path, node.acl, { version: aversion, signal }),
    );
  }

  async #finishAcls(): Promise<void> {
    const { zk, signal } = this.#session;
    await this.#each("node", [...this.#plan.unfinished, ...this.#plan.guarded], async ({ path, acl }) => {
      const live = await zk.getACL(path, { signal }).catch((error: unknown) => {
        // The node was not created, which has been reported, or it has its final ACL.
        if (!isZooKeeperError(error, "NONODE", "NOAUTH")) throw error;
      });
      if (live?.stat.aversion !== 0 || !isProvisional(live.acl, acl)) return;
      await zk.setACL(path, acl, { version: 0, signal }).catch((error: unknown) => {
        if (!isZooKeeperError(error, "NONODE")) throw error;
      });
    });
  }

  /** Each write is on condition of the version from the preview. */
  async #replace(nodes: readonly Compared[], write: (compared: Compared) => Promise<unknown>): Promise<void> {
    const { overwritten, overtaken } = this.#outcome;
    const items = nodes.map((compared) => ({ path: compared.node.path, compared }));
    await this.#each("node", items, async ({ path, compared }) => {
      if (overtaken.has(path)) return;
      try {
        await write(compared);
        overwritten.add(path);
      } catch (error) {
        if (isZooKeeperError(error, "BADVERSION", "NONODE")) return void overtaken.add(path);
        overwritten.delete(path);
        throw error;
      }
    });
  }

  /** Acts on the items in order, and repeats those that have lost their connection. */
  async #each<Item extends { readonly path: string }>(
    kind: string,
    items: readonly Item[],
    act: (item: Item) => Promise<unknown>,
  ): Promise<void> {
    const { zk, signal } = this.#session;
    const attempt = (item: Item, count: number): Promise<unknown> =>
      act(item).catch(async (error: unknown) => {
        if (!isZooKeeperError(error) || zk.over) throw error;
        if (!isConnectionLost(error) || count === ATTEMPTS) return this.#outcome.fail(kind, item.path, error);
        await zk.sync("/", { signal, retry: true });
        if (count === 1) return again.push(item);
        return attempt(item, count + 1);
      });
    const again: Item[] = [];
    await inWindow(items, (item) => attempt(item, 1));
    // One at a time, because a request that makes the server close the connection fails all others in flight.
    for (const item of again) await attempt(item, 2);
  }

  #optionsOf(node: ExportedNode): CreateOptions {
    const perms = this.#plan.choices.versions && node.version !== 0 ? Perms.ALL : PROVISIONAL;
    const acl = this.#plan.guarded.has(node) ? [...node.acl, { ...this.#identity!, perms }, UNFINISHED] : node.acl;
    if (node.mode === "ttl") return { mode: "persistent_with_ttl", ttl: node.ttl, acl };
    return { mode: node.mode, acl };
  }
}

/** The scheme `auth` stands for the identities that this client has proved. Without any, it has only its address. */
async function identityOf({ zk, signal }: Session): Promise<Omit<Acl, "perms">> {
  const proved = { scheme: "auth", id: "" };
  if (zk.addedAuth().some(({ scheme }) => scheme === "digest")) return proved;
  const identities = await zk.whoAmI({ signal, retry: true }).catch((error: unknown) => {
    if (!isZooKeeperError(error, "UNIMPLEMENTED")) throw error;
    return [];
  });
  if (identities.some(({ scheme }) => scheme !== "ip")) return proved;
  if (identities[0] !== undefined) return { scheme: "ip", id: identities[0].user };
  throw new CommandError("The export has nodes with restricted ACLs. Authenticate with addauth first");
}

function* batchesOf(nodes: readonly ExportedNode[]): Generator<ExportedNode[]> {
  let batch: ExportedNode[] = [];
  let bytes = 0;
  for (const node of nodes) {
    const size = node.path.length + (node.data?.length ?? 0) + node.acl.reduce((sum, { id }) => sum + id.length, 0);
    if (batch.length === BATCH_NODES || (batch.length > 0 && bytes + size > BATCH_BYTES)) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(node);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}
