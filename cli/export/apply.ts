/** Carries out the plan of an import. Any prefix of its writes is safe, and a new plan then finds the rest. */
import { isConnectionLost, isZooKeeperError } from "../../core/client/errors.ts";
import type { ZooKeeperError } from "../../core/client/errors.ts";
import type { CreateOptions } from "../../core/client/operations.ts";
import type { Acl } from "../../core/protocol/data.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { CommandError } from "../shell/types.ts";
import type { Counter, Differing, Plan, Session } from "./plan.ts";
import { counterOf, isProvisional, PROVISIONAL, UNFINISHED } from "./plan.ts";

/** A batch is one txn, which other clients wait for. It stays far below the default jute.maxbuffer. */
const BATCH_NODES = 100;
const BATCH_BYTES = 64 * 1024;
/** Ctrl-C cannot take back the requests that are in flight. */
const IN_FLIGHT = 16;
const ATTEMPTS = 10;
/** Created and deleted in one txn, to advance the counter of its parent. */
const SCRATCH = "vivarium-import-counter";

export class Importer {
  created = 0;
  readonly overwritten: Set<string> = new Set();
  /** Nodes that another client has created or changed since the preview. They are kept. */
  readonly overtaken: Set<string> = new Set();
  readonly failures: { readonly path: string; readonly error: ZooKeeperError }[] = [];
  readonly #session: Session;
  readonly #plan: Plan;
  #provisional: Acl | undefined;

  constructor(session: Session, plan: Plan) {
    this.#session = session;
    this.#plan = plan;
  }

  /** Requests of one session are carried out in order, so a batch need not wait for the one with its parents. */
  async createMissing(): Promise<void> {
    const { zk, signal } = this.#session;
    if (this.#plan.guarded.size > 0) this.#provisional = await this.#ownEntry();
    const refused = new Set<ExportedNode>();
    const unsure = new Set<ExportedNode>();
    await inWindow(batchesOf(this.#plan.missing), async (batch) => {
      const writes = batch.map((node) => ({
        type: "create" as const,
        path: node.path,
        data: node.data,
        ...this.#optionsOf(node),
      }));
      try {
        await zk.multi(writes, { signal });
        this.created += batch.length;
      } catch (error) {
        if (!isZooKeeperError(error) || zk.over) throw error;
        for (const node of batch) (error.outcomeUnknown ? unsure : refused).add(node);
        // Without this wait, every remaining batch would fail while there is no connection.
        if (isConnectionLost(error)) await zk.sync("/", { signal, retry: true });
      }
    });
    // One node that exists by now fails its whole batch, and the batches of its descendants.
    const rest = this.#plan.missing.filter((node) => refused.has(node) || unsure.has(node));
    await this.#each(rest, async (node) => {
      try {
        await zk.create(node.path, node.data, { ...this.#optionsOf(node), signal });
        this.created++;
      } catch (error) {
        if (isZooKeeperError(error) && error.outcomeUnknown) unsure.add(node);
        if (!isZooKeeperError(error, "NODEEXISTS")) throw error;
        if (unsure.has(node)) this.created++;
        else this.overtaken.add(node.path);
      }
    });
  }

  /** Data comes before the ACL, which may forbid the write. If the present ACL forbids it, it is tried again after. */
  async overwrite(): Promise<void> {
    const { zk, signal } = this.#session;
    // An ephemeral node belongs to a running client.
    const nodes = this.#plan.differing.filter(({ stat }) => stat.ephemeralOwner === 0n);
    const denied: Differing[] = [];
    const setData = ({ node, stat }: Differing): Promise<unknown> =>
      zk.setData(node.path, node.data, { version: stat.version, signal });
    await this.#overwrite(
      nodes.filter(({ hasOtherData }) => hasOtherData),
      (one) =>
        setData(one).catch((error: unknown) => {
          if (!isZooKeeperError(error, "NOAUTH") || !one.hasOtherAcl) throw error;
          denied.push(one);
        }),
    );
    await this.#overwrite(
      nodes.filter(({ hasOtherAcl }) => hasOtherAcl),
      ({ node, stat }) => zk.setACL(node.path, node.acl, { version: stat.aversion, signal }),
    );
    await this.#overwrite(denied, setData);
  }

  async advanceCounters(): Promise<void> {
    for (const counter of this.#plan.counters) await this.#each([counter], () => this.#advance(counter));
  }

  /** Comes last, because an ACL may take this client's access away. */
  async setAcls(): Promise<void> {
    const { zk, signal } = this.#session;
    await this.#each([...this.#plan.unfinished, ...this.#plan.guarded], async ({ path, acl }) => {
      const live = await zk.getACL(path, { signal }).catch((error: unknown) => {
        // The node was not created, which has been reported, or it has its final ACL.
        if (!isZooKeeperError(error, "NONODE", "NOAUTH")) throw error;
      });
      if (live?.stat.aversion === 0 && isProvisional(live.acl, acl)) await zk.setACL(path, acl, { version: 0, signal });
    });
  }

  async #overwrite(nodes: readonly Differing[], write: (differing: Differing) => Promise<unknown>): Promise<void> {
    const items = nodes
      .filter(({ node }) => !this.overtaken.has(node.path))
      .map((differing) => ({ path: differing.node.path, differing }));
    await this.#each(items, async ({ path, differing }) => {
      try {
        await write(differing);
        this.overwritten.add(path);
      } catch (error) {
        if (!isZooKeeperError(error, "BADVERSION", "NONODE")) throw error;
        this.overtaken.add(path);
      }
    });
  }

  async #advance({ path, wanted }: Counter): Promise<void> {
    const { zk, signal } = this.#session;
    const steps = wanted - counterOf((await zk.getACL(path, { signal })).stat);
    const scratch = `${path === "/" ? "" : path}/${SCRATCH}`;
    const step = [{ type: "create", path: scratch } as const, { type: "delete", path: scratch } as const];
    function* sizes(): Generator<number> {
      for (let left = steps; left > 0; left -= BATCH_NODES) yield Math.min(left, BATCH_NODES);
    }
    await inWindow(sizes(), (size) => zk.multi(Array.from({ length: size }, () => step).flat(), { signal }));
  }

  /** Acts on the items in order. After a lost connection, it repeats all that failed, since their parents may have. */
  async #each<Item extends { readonly path: string }>(
    items: readonly Item[],
    act: (item: Item) => Promise<unknown>,
  ): Promise<void> {
    const { zk, signal } = this.#session;
    for (let [left, attempt] = [items, 1]; left.length > 0; attempt++) {
      const errors = new Map<Item, ZooKeeperError>();
      await inWindow(left, (item) =>
        act(item).catch(async (error: unknown) => {
          if (!isZooKeeperError(error) || zk.over) throw error;
          errors.set(item, error);
          if (isConnectionLost(error)) await zk.sync("/", { signal, retry: true });
        }),
      );
      const lost = [...errors.values()].some(isConnectionLost);
      if (!lost || attempt === ATTEMPTS) {
        for (const [{ path }, error] of errors) {
          this.overwritten.delete(path);
          this.failures.push({ path, error });
        }
        return;
      }
      left = left.filter((item) => errors.has(item));
    }
  }

  #optionsOf(node: ExportedNode): CreateOptions {
    const acl = this.#plan.guarded.has(node) ? [...node.acl, this.#provisional!, UNFINISHED] : node.acl;
    if (node.mode === "ttl") return { mode: "persistent_with_ttl", ttl: node.ttl, acl };
    return { mode: node.mode, acl };
  }

  /** The scheme `auth` stands for the identities that this client has proved. Without any, it has only its address. */
  async #ownEntry(): Promise<Acl> {
    const { zk, signal } = this.#session;
    const proved = { scheme: "auth", id: "", perms: PROVISIONAL };
    if (zk.addedAuth().some(({ scheme }) => scheme === "digest")) return proved;
    const identities = await zk.whoAmI({ signal, retry: true }).catch((error: unknown) => {
      if (!isZooKeeperError(error, "UNIMPLEMENTED")) throw error;
      return [];
    });
    if (identities.some(({ scheme }) => scheme !== "ip")) return proved;
    if (identities[0] !== undefined) return { scheme: "ip", id: identities[0].user, perms: PROVISIONAL };
    throw new CommandError("The export has parents with restricted ACLs. Authenticate with addauth first");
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

/** Begins `act` for the items in order, with a limited number under way. The first error ends it. */
async function inWindow<Item>(items: Iterable<Item>, act: (item: Item) => Promise<unknown>): Promise<void> {
  const iterator = items[Symbol.iterator]();
  const errors: unknown[] = [];
  const work = async (): Promise<void> => {
    for (let next = iterator.next(); next.done !== true && errors.length === 0; next = iterator.next())
      await act(next.value).catch((error: unknown) => errors.push(error));
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, work));
  if (errors.length > 0) throw errors[0];
}
