/** Creates the missing nodes of an import under their own names. */
import { isConnectionLost, isZooKeeperError } from "../../core/client/errors.ts";
import type { CreateOptions } from "../../core/client/operations.ts";
import type { Acl } from "../../core/protocol/data.ts";
import { Perms } from "../../core/protocol/data.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { parentPath } from "../../core/tree/paths.ts";
import { CommandError } from "../shell/types.ts";
import { PROVISIONAL, UNFINISHED } from "./acls.ts";
import { isDisplaced } from "./displaced.ts";
import type { ImportSession } from "./journal.ts";
import type { Session } from "./live.ts";
import { BATCH_BYTES, BATCH_NODES, groupBy, inspect, inWindow } from "./live.ts";
import type { Outcome } from "./outcome.ts";
import { attemptEach, DOUBTFUL, UNREADABLE } from "./outcome.ts";
import type { Plan } from "./plan.ts";

export class Creator {
  readonly #session: ImportSession;
  readonly #plan: Plan;
  readonly #outcome: Outcome;
  readonly #taken = new Set<string>();
  /** Their create has had no reply. */
  readonly #unsure = new Set<ExportedNode>();
  #identity: Omit<Acl, "perms"> | undefined;

  constructor(session: ImportSession, plan: Plan, outcome: Outcome) {
    this.#session = session;
    this.#plan = plan;
    this.#outcome = outcome;
  }

  /** Returns the paths of the nodes that were displaced after the preview, and of their descendants. */
  async run(): Promise<ReadonlySet<string>> {
    if (this.#plan.guarded.size > 0) this.#identity = await identityOf(this.#session);
    for (const stage of stagesOf(this.#plan)) await this.#createAll(stage);
    return this.#taken;
  }

  async #createAll(stage: readonly ExportedNode[]): Promise<void> {
    const [session, taken] = [this.#session, this.#taken];
    if (taken.size > 0) for (const { path } of stage) if (taken.has(parentPath(path))) taken.add(path);
    const left = await this.#createInBatches(taken.size > 0 ? stage.filter(({ path }) => !taken.has(path)) : stage);
    // One node that exists by now fails its whole batch, and the batches of its descendants.
    if (left.size === 0) return;
    for (const node of await this.#settleUnsure([...left])) left.delete(node);
    const rest = stage.filter((node) => left.has(node));
    await this.#begin(rest);
    for (const [, level] of [...groupBy(rest, ({ path }) => path.split("/").length)].sort(([a], [b]) => a - b)) {
      const nodes = session.journal.sending(level, (node) => this.#sequentialOf([node]));
      await attemptEach(session, this.#outcome, "node", nodes, (node) => this.#createOne(node));
    }
  }

  /**
   * Returns the nodes of the batches that have failed. Requests of one session are carried out in order, so a batch need
   * not wait for the one with its parents.
   */
  async #createInBatches(nodes: readonly ExportedNode[]): Promise<Set<ExportedNode>> {
    const { zk, signal, journal } = this.#session;
    const left = new Set<ExportedNode>();
    await this.#begin(nodes);
    const batches = journal.sending([...batchesOf(nodes)], (batch) => this.#sequentialOf(batch));
    await inWindow(batches, async (batch) => {
      const writes = batch.map((node) => ({
        type: "create" as const,
        path: node.path,
        data: node.data,
        ...this.#optionsOf(node),
      }));
      try {
        await zk.multi(writes, { signal });
        this.#onCreated(batch);
      } catch (error) {
        if (!isZooKeeperError(error) || zk.over) throw error;
        this.#onFailed(batch, error.outcomeUnknown);
        for (const node of batch) left.add(node);
        // Without this wait, every remaining batch would fail while there is no connection.
        if (isConnectionLost(error)) await zk.sync("/", { signal, retry: true });
      }
    });
    return left;
  }

  async #createOne(node: ExportedNode): Promise<void> {
    const { zk, signal, journal } = this.#session;
    if (this.#taken.has(parentPath(node.path))) return void this.#taken.add(node.path);
    if (this.#unsure.has(node) && (await this.#settleUnsure([node])).length > 0) return;
    try {
      await zk.create(node.path, node.data, { ...this.#optionsOf(node), signal });
      this.#onCreated([node]);
    } catch (error) {
      // After a lost connection the create is sent again, so the journal must still have it as sent.
      if (isZooKeeperError(error) && (error.outcomeUnknown || !isConnectionLost(error)))
        this.#onFailed([node], error.outcomeUnknown);
      if (!isZooKeeperError(error, "NODEEXISTS")) throw error;
      if (this.#plan.isSequential(node)) {
        const live = await inspect(this.#session, node.path);
        const isTaken = live === undefined || isDisplaced(node, live);
        if (isTaken === undefined) return this.#outcome.fail("node", node.path, UNREADABLE);
        if (isTaken) return void this.#taken.add(node.path);
        journal.markBack([node]);
      }
      if (this.#unsure.has(node)) this.#outcome.created++;
      else this.#outcome.overtaken.add(node.path);
    }
  }

  /** Returns the sequential nodes that must not be sent again, because their create has or may have taken effect. */
  async #settleUnsure(nodes: readonly ExportedNode[]): Promise<ExportedNode[]> {
    const { journal } = this.#session;
    const unsure = this.#sequentialOf(nodes).filter((node) => this.#unsure.delete(node));
    const settled: ExportedNode[] = [];
    const rewritten = new Set<ExportedNode>();
    await inWindow(unsure, async (node) => {
      const live = await inspect(this.#session, node.path);
      if (live !== undefined && isDisplaced(node, live) === false) settled.push(node);
      else if (live !== undefined && live.stat?.version !== 0) rewritten.add(node);
    });
    this.#onCreated(settled);
    for (const [parent, siblings] of groupBy(unsure, ({ path }) => parentPath(path))) {
      await journal.readParent(parent);
      for (const node of journal.judge(parent, siblings, (one) => rewritten.has(one)).doubtful) {
        this.#outcome.fail("node", node.path, DOUBTFUL);
        settled.push(node);
      }
    }
    return settled;
  }

  async #begin(nodes: readonly ExportedNode[]): Promise<void> {
    const parents = new Set(this.#sequentialOf(nodes).map(({ path }) => parentPath(path)));
    await inWindow(parents, (parent) => this.#session.journal.begin(parent));
  }

  #onCreated(nodes: readonly ExportedNode[]): void {
    this.#outcome.created += nodes.length;
    this.#session.journal.markBack(this.#sequentialOf(nodes));
  }

  #onFailed(nodes: readonly ExportedNode[], isOutcomeUnknown: boolean): void {
    if (isOutcomeUnknown) for (const node of nodes) this.#unsure.add(node);
    else this.#session.journal.markUnsent(this.#sequentialOf(nodes));
  }

  #sequentialOf(nodes: readonly ExportedNode[]): ExportedNode[] {
    return nodes.filter((node) => this.#plan.isSequential(node));
  }

  #optionsOf(node: ExportedNode): CreateOptions {
    const perms = this.#plan.choices.versions && node.version !== 0 ? Perms.ALL : PROVISIONAL;
    const acl = this.#plan.guarded.has(node) ? [...node.acl, { ...this.#identity!, perms }, UNFINISHED] : node.acl;
    if (node.mode === "ttl") return { mode: "persistent_with_ttl", ttl: node.ttl, acl };
    return { mode: node.mode, acl };
  }
}

/** The scheme `auth` stands for the identities that this client has proved. Without any, it has only its address. */
export async function identityOf({ zk, signal }: Session): Promise<Omit<Acl, "perms">> {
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

/** The journal names a parent by its czxid, so a sequential node comes one stage after its parent. */
function stagesOf(plan: Plan): ExportedNode[][] {
  const stages: ExportedNode[][] = [[]];
  const later = new Map<string, number>();
  for (const node of plan.missing) {
    const stage = (later.size === 0 ? 0 : (later.get(parentPath(node.path)) ?? 0)) + Number(plan.isSequential(node));
    if (stage > 0 && plan.recorded.has(node.path)) later.set(node.path, stage);
    (stages[stage] ??= []).push(node);
  }
  return stages;
}
