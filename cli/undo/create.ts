/** Creates the missing nodes of an import under their own names. */
import { isConnectionLost, isZooKeeperError } from "../../core/client/errors.ts";
import type { CreateOptions } from "../../core/client/operations.ts";
import type { Acl } from "../../core/protocol/data.ts";
import { Perms } from "../../core/protocol/data.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { parentPath } from "../../core/tree/paths.ts";
import { PROVISIONAL, UNFINISHED } from "./acls.ts";
import { isDisplaced } from "./decide.ts";
import { BATCH_BYTES, BATCH_NODES, compare, identityOf, inWindow } from "./live.ts";
import type { Import } from "./outcome.ts";
import { attemptEach } from "./outcome.ts";
import type { Plan } from "./plan.ts";
import { DOUBTFUL, UNREADABLE } from "./table.ts";

export class Creator {
  readonly #run: Import;
  readonly #taken = new Set<string>();
  /** Their create has had no reply. */
  readonly #unsure = new Set<ExportedNode>();
  #identity: Omit<Acl, "perms"> | undefined;

  constructor(run: Import) {
    this.#run = run;
  }

  /** Returns the paths of the nodes that were displaced after the preview, and of their descendants. */
  async createMissing(): Promise<ReadonlySet<string>> {
    if (this.#run.plan.guarded.size > 0) this.#identity = await identityOf(this.#run);
    for (const stage of stagesOf(this.#run.plan)) await this.#createAll(stage);
    return this.#taken;
  }

  async #createAll(stage: readonly ExportedNode[]): Promise<void> {
    const [run, taken] = [this.#run, this.#taken];
    if (taken.size > 0) for (const { path } of stage) if (taken.has(parentPath(path))) taken.add(path);
    const left = await this.#createInBatches(taken.size > 0 ? stage.filter(({ path }) => !taken.has(path)) : stage);
    // One node that exists by now fails its whole batch, and the batches of its descendants.
    if (left.size === 0) return;
    for (const node of await this.#settleUnsure([...left])) left.delete(node);
    const rest = stage.filter((node) => left.has(node));
    await this.#begin(rest);
    for (const [, level] of [...Map.groupBy(rest, ({ path }) => path.split("/").length)].sort(([a], [b]) => a - b)) {
      const nodes = run.journal.sending(level, (node) => this.#sequentialOf([node]));
      await attemptEach(run, "node", nodes, (node) => this.#createOne(node));
    }
  }

  /**
   * Returns the nodes of the batches that have failed. Requests of one session are carried out in order, so a batch need
   * not wait for the one with its parents.
   */
  async #createInBatches(nodes: readonly ExportedNode[]): Promise<Set<ExportedNode>> {
    const { zk, signal, journal } = this.#run;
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
    const { zk, signal, journal } = this.#run;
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
      if (this.#run.plan.isSequential(node)) {
        const live = await compare(this.#run, node);
        const isTaken = live === undefined || isDisplaced(live);
        if (isTaken === undefined) return this.#run.outcome.fail("node", node.path, UNREADABLE);
        if (isTaken) return void this.#taken.add(node.path);
        journal.markBack([node]);
      } else if (this.#run.plan.choices.source === "deletes" && (await this.#decideAgain(node))) return;
      if (this.#unsure.has(node)) this.#run.outcome.created++;
      else this.#run.outcome.overtaken.add(node.path);
    }
  }

  /** A client has created the node since the preview. False if the plan gains nothing, or only what needs a preview. */
  async #decideAgain(node: ExportedNode): Promise<boolean> {
    const [{ plan }, live] = [this.#run, await compare(this.#run, node)];
    if (live === undefined || live.isUnfinished) return false;
    plan.live.set(node, live);
    const rows = plan.decide(node);
    if (rows.includes("data replace") || (live.hasNarrowerAcl && !live.isBlank)) return false;
    for (const row of rows) plan.add(row, node);
    return rows.length > 0;
  }

  /** Returns the sequential nodes that must not be sent again, because their create has or may have taken effect. */
  async #settleUnsure(nodes: readonly ExportedNode[]): Promise<ExportedNode[]> {
    const { journal } = this.#run;
    const unsure = this.#sequentialOf(nodes).filter((node) => this.#unsure.delete(node));
    const settled: ExportedNode[] = [];
    const rewritten = new Set<ExportedNode>();
    await inWindow(unsure, async (node) => {
      const live = await compare(this.#run, node);
      if (live !== undefined && isDisplaced(live) === false) settled.push(node);
      else if (live !== undefined && live.version !== 0) rewritten.add(node);
    });
    this.#onCreated(settled);
    for (const [parent, siblings] of Map.groupBy(unsure, ({ path }) => parentPath(path))) {
      await journal.readParent(parent);
      for (const node of journal.judge(parent, siblings, (one) => rewritten.has(one)).doubtful) {
        this.#run.outcome.fail("node", node.path, DOUBTFUL);
        settled.push(node);
      }
    }
    return settled;
  }

  async #begin(nodes: readonly ExportedNode[]): Promise<void> {
    const parents = new Set(this.#sequentialOf(nodes).map(({ path }) => parentPath(path)));
    await inWindow(parents, (parent) => this.#run.journal.begin(parent));
  }

  #onCreated(nodes: readonly ExportedNode[]): void {
    this.#run.outcome.created += nodes.length;
    this.#run.journal.markBack(this.#sequentialOf(nodes));
  }

  #onFailed(nodes: readonly ExportedNode[], isOutcomeUnknown: boolean): void {
    if (isOutcomeUnknown) for (const node of nodes) this.#unsure.add(node);
    else this.#run.journal.markUnsent(this.#sequentialOf(nodes));
  }

  #sequentialOf(nodes: readonly ExportedNode[]): ExportedNode[] {
    return nodes.filter((node) => this.#run.plan.isSequential(node));
  }

  #optionsOf(node: ExportedNode): CreateOptions {
    const perms = this.#run.plan.choices.versions && node.version !== 0 ? Perms.ALL : PROVISIONAL;
    const acl = this.#run.plan.guarded.has(node) ? [...node.acl, { ...this.#identity!, perms }, UNFINISHED] : node.acl;
    if (node.mode === "ttl") return { mode: "persistent_with_ttl", ttl: node.ttl, acl };
    return { mode: node.mode, acl };
  }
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
  for (const node of plan.of("missing create")) {
    const stage = (later.size === 0 ? 0 : (later.get(parentPath(node.path)) ?? 0)) + (plan.isSequential(node) ? 1 : 0);
    if (stage > 0 && plan.recorded.has(node.path)) later.set(node.path, stage);
    (stages[stage] ??= []).push(node);
  }
  return stages;
}
