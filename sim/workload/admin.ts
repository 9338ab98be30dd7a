/** Runs and records a scenario's `backup` and `restore` steps, as the AdminServer of the client's server would. */
import type { Actor } from "../../core/actor.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { ZXID_ZERO } from "../../core/base/zxid.ts";
import type { ServerConfig } from "../../core/config.ts";
import { Writer } from "../../core/jute/writer.ts";
import type { Peer } from "../../core/server/peer/peer.ts";
import type { StandaloneServer } from "../../core/server/standalone.ts";
import { emptyTree } from "../../core/storage/snapshot/empty-tree.ts";
import type { Image } from "../../core/storage/rewrite/restore-files.ts";
import { REWRITE_NOTE } from "../../core/storage/disk/files.ts";
import { SnapshotStreamReader, SnapshotStreamWriter } from "../../core/storage/snapshot/snapshot-stream.ts";
import type { RestoreOutcome } from "../../core/zab/restore.ts";
import type { Micros } from "../base/time.ts";
import type { Simulator } from "../faults/simulator.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import type { Observer } from "../faults/fact-listener.ts";

/** One restore, as its caller and its server's disk saw it. */
export interface RestoreCall {
  readonly client: string;
  readonly server: string;
  readonly backup: number;
  /** The zxids under which the server stored it. A correct server stores it at most once. */
  readonly stored: number[];
  outcome: RestoreOutcome | undefined;
  /** When it was answered, or when the client or the server ended. */
  ended: Micros;
}

/** The zxid of a restored tree, if `request` writes the note that makes it the server's history. */
export function restoreNotedBy({ name, bytes }: DiskRequest): number | undefined {
  if (bytes === undefined || !name.startsWith(REWRITE_NOTE)) return undefined;
  const noted = /^restore snapshot\.(\w+)/.exec(String.fromCharCode(...bytes));
  return noted === null ? undefined : Number.parseInt(noted[1]!, 16);
}

export class Admin implements Observer {
  readonly restores: RestoreCall[] = [];
  onBackup: ((zxid: number) => void) | undefined;
  onStored: ((zxid: number, backup: number) => void) | undefined;
  readonly #world: () => Simulator;
  readonly #servers = new WeakMap<Actor, Peer | StandaloneServer>();
  /** The restores that running servers have not answered, oldest first. */
  #open: RestoreCall[] = [];
  #backup: { readonly zxid: Zxid; readonly bytes: Uint8Array } | undefined;

  constructor(world: () => Simulator) {
    this.#world = world;
  }

  get isIdle(): boolean {
    return this.#open.length === 0;
  }

  /** `actor` is what the host runs: `server`, or a layer around it. */
  register(server: Peer | StandaloneServer, actor: Actor = server): Actor {
    this.#servers.set(actor, server);
    return actor;
  }

  /** As over HTTP, a server that does not serve does nothing. */
  ask(op: "backup" | "restore", client: string, name: string): void {
    const host = this.#world().host(name);
    if (!host.running) return;
    host.run(() => {
      const server = this.#servers.get(host.actor!)!;
      const { state, mode } = server.monitor.status();
      if (state === undefined || mode === "read-only") return;
      if (op === "restore") return this.#restore(client, name, server, state.config);
      const w = new Writer();
      new SnapshotStreamWriter(state.tree, state.sessions.committed()).produce(w, Infinity);
      this.#backup = { zxid: state.tree.lastProcessedZxid, bytes: w.take() };
      this.onBackup?.(this.#backup.zxid);
    });
  }

  onDiskOp(host: string, request: DiskRequest): void {
    const call = this.#open.find(({ server }) => server === host);
    const zxid = call && restoreNotedBy(request);
    if (call === undefined || zxid === undefined) return;
    call.stored.push(zxid);
    this.onStored?.(zxid, call.backup);
  }

  onExit(host: string): void {
    for (const call of this.#open) if (call.client === host || call.server === host) this.#end(call);
    this.#open = this.#open.filter(({ server }) => server !== host);
  }

  #restore(client: string, name: string, server: Peer | StandaloneServer, config: ServerConfig): void {
    const image = this.#image(config);
    const backup = image.tree.lastProcessedZxid;
    const call: RestoreCall = { client, server: name, backup, stored: [], outcome: undefined, ended: Infinity };
    this.restores.push(call);
    this.#open.push(call);
    server.requestRestore({
      image,
      veto: () => (call.ended === Infinity ? undefined : "the client has ended"),
      done: (outcome) => {
        call.outcome = outcome;
        this.#end(call);
        this.#open = this.#open.filter((other) => other !== call);
      },
    });
  }

  #end(call: RestoreCall): void {
    call.ended = Math.min(call.ended, this.#world().now);
  }

  /** The latest backup, or an empty tree if there is none. */
  #image(config: ServerConfig): Image {
    const reader = new SnapshotStreamReader(() => emptyTree(config), config);
    if (this.#backup !== undefined) reader.accept(this.#backup.bytes);
    reader.tree.lastProcessedZxid = this.#backup?.zxid ?? ZXID_ZERO;
    return { tree: reader.tree, sessions: reader.sessions };
  }
}
