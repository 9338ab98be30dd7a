/** Carries out the plan of an import. Any prefix of its writes is safe, and a new plan then finds the rest. */
import { isConnectionLost, isZooKeeperError } from "../../core/client/errors.ts";
import type { CreateOptions } from "../../core/client/operations.ts";
import type { Acl } from "../../core/protocol/data.ts";
import { Perms } from "../../core/protocol/data.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { parentPath } from "../../core/tree/paths.ts";
import { isOpenToAll, isProvisional, UNFINISHED } from "./acls.ts";
import { advanceCounter, advanceVersion } from "./advance.ts";
import { Creator, identityOf } from "./create.ts";
import { bySequence, findCopies, movedTo, prefixOf } from "./displaced.ts";
import type { ImportSession } from "./journal.ts";
import { BATCH_NODES, counterOf, groupBy, inWindow, isSameData, unlessDenied } from "./live.ts";
import { findNewer, moveToEnd } from "./newer.ts";
import type { Outcome } from "./outcome.ts";
import { attemptEach, DOUBTFUL, UNREADABLE } from "./outcome.ts";
import type { Compared, Displaced } from "./plan.ts";
import { Plan } from "./plan.ts";
import { addSubtrees, splitOff } from "./planning.ts";

const UNMOVABLE = {
  code: "UNMOVABLE",
  message: "-append cannot move a node that has children. To leave them, use -skip newer in its place",
};
const NEWER = { code: "NEWER", message: "they got reused numbers during the import. Repeat it to see the choices" };
const BEHIND = { code: "BEHIND", message: "-append moves them only once the counter of their parent is restored" };

export class Importer {
  readonly #session: ImportSession;
  readonly #plan: Plan;
  readonly #outcome: Outcome;
  /** With those that were displaced after the preview. */
  #displaced: readonly Displaced[];
  /** The paths of those later ones and their descendants. The plan no longer applies to them. */
  #taken: ReadonlySet<string> = new Set();
  #identity: Omit<Acl, "perms"> | undefined;

  constructor(session: ImportSession, plan: Plan, outcome: Outcome) {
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
    if (this.#plan.looksForNewer) await this.#settleNewer();
    const denied = await this.#replaceData();
    await this.#advance("versions", advanceVersion);
    await this.#finishAcls();
    await this.#replaceAcls();
    await this.#replace(denied, (one) => this.#setData(one));
    for (const path of unchecked) this.#outcome.fail("node", path, UNREADABLE);
  }

  async #createMissing(): Promise<void> {
    this.#taken = await new Creator(this.#session, this.#plan, this.#outcome).run();
    if (this.#taken.size > 0)
      this.#displaced = [
        ...this.#displaced,
        ...splitOff(this.#plan.missing, ({ path }) => this.#taken.has(path)).moved,
      ];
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
    const rest = new Plan({ ...choices, data: false, acls: false, newer: "skip" }, false);
    await addSubtrees(this.#session, rest, subtrees, true);
    if (choices.doubtful === "fail") for (const path of rest.doubtful) this.#outcome.fail("node", path, DOUBTFUL);
    await new Importer(this.#session, rest, this.#outcome).run();
  }

  /** A sequential create must not be repeated blindly, so after a lost connection this looks for the copies first. */
  async #renumber(parent: string, siblings: readonly ExportedNode[]): Promise<void> {
    const { zk, signal, journal } = this.#session;
    const { copies, recorded } = this.#plan;
    const counter = recorded.get(parent)!;
    const doubtful = new Set<string>();
    const left = (): ExportedNode[] => siblings.filter(({ path }) => !copies.has(path) && !doubtful.has(path));
    let reason = {
      code: "DISPLACED",
      message: "they get new numbers only once the counter of their parent is restored",
    };
    let isRepeated = false;
    await this.#each("parent", [{ path: parent }], async () => {
      if (counterOf((await zk.getACL(parent, { signal })).stat) < counter) return;
      if (isRepeated) {
        const unsure = left();
        if (!(await findCopies(this.#session, unsure, counter, copies))) return void (reason = UNREADABLE);
        for (const node of unsure) if (copies.has(node.path)) journal.markBack([node], copies.get(node.path));
        await journal.readParent(parent);
        for (const { path } of journal.judge(parent, left(), () => true).doubtful) doubtful.add(path);
      }
      await journal.begin(parent);
      isRepeated = true;
      reason = { code: "DISPLACED", message: "the connection was lost. Repeat the import" };
      const nodes = journal.sending(left(), (node) => [node], true);
      await inWindow(nodes, async (node) => {
        const { path, data, acl, ttl } = node;
        const own = isOpenToAll(acl, Perms.ALL) ? [] : [{ ...this.#identity!, perms: Perms.ALL }];
        const kind: CreateOptions =
          ttl === undefined ? { mode: "persistent_sequential" } : { mode: "persistent_sequential_with_ttl", ttl };
        try {
          copies.set(
            path,
            await zk.create(prefixOf(path), data, { ...kind, acl: [...acl, ...own, UNFINISHED], signal }),
          );
          journal.markBack([node], copies.get(path));
        } catch (error) {
          if (!isZooKeeperError(error) || isConnectionLost(error) || zk.over) throw error;
          if (!error.outcomeUnknown) journal.markUnsent([node]);
          reason = { code: "DISPLACED", message: `no copy could be created: ${error.message}` };
        }
      });
    });
    for (const { path } of left()) this.#outcome.fail("node", path, reason);
    for (const path of doubtful) this.#outcome.fail("node", path, DOUBTFUL);
  }

  /** Lists the children again, because a client may have got a low number since the preview. */
  async #settleNewer(): Promise<void> {
    const [session, outcome] = [this.#session, this.#outcome];
    const isRestored = (path: string): boolean => this.#plan.restored.has(path) && !this.#taken.has(path);
    const parents = Array.from(this.#plan.recreated, ([path, counter]) => ({ path, counter }));
    for (const { path, counter } of this.#plan.missing)
      if (counter !== undefined && counter > 0 && !this.#taken.has(path)) parents.push({ path, counter });
    await this.#each("parent", parents, async ({ path: parent, counter }) => {
      // This client may not be allowed to list a parent that it has created itself.
      const isOwn = !this.#plan.recreated.has(parent) && !outcome.overtaken.has(parent);
      const newer = await findNewer(session, parent, counter, isRestored).catch(isOwn ? unlessDenied : undefined);
      if (newer === undefined || newer.length === 0) return;
      if (this.#plan.choices.newer === "fail") {
        for (const { path } of newer) outcome.fail("node", path, NEWER);
        return;
      }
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

  #each<Item extends { readonly path: string }>(
    kind: string,
    items: readonly Item[],
    act: (item: Item) => Promise<unknown>,
  ): Promise<void> {
    return attemptEach(this.#session, this.#outcome, kind, items, act);
  }
}
