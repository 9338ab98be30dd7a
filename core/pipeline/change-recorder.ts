/**
 * Records the changes of a request in the pending state, and builds its txn (Java: PrepRequestProcessor.addChangeRecord
 * and its callers). prepare.ts has already validated the request. The txn's data are views of the request's body.
 */
import type { Millis } from "../actor.ts";
import type { SessionId } from "../base/ids.ts";
import { SESSION_NONE } from "../base/ids.ts";
import type { Zxid } from "../base/zxid.ts";
import { ZXID_ZERO } from "../base/zxid.ts";
import type { ServerConfig } from "../config.ts";
import type { Acl } from "../protocol/data.ts";
import { OpCode } from "../protocol/op-codes.ts";
import type { SetAclTxn, SetDataTxn, SubTxn } from "../protocol/txns.ts";
import { nextVersion } from "../tree/counters.ts";
import { digestPrefix } from "../tree/digest.ts";
import type { OwnerOptions } from "../tree/owner.ts";
import { CONTAINER_OWNER, ttlOwner } from "../tree/owner.ts";
import type { CreateFields } from "./prepare.ts";
import type { ChangeRecord, PendingChanges } from "./pending-changes.ts";
import { nodeBytesOf } from "./pending-changes.ts";

export class ChangeRecorder {
  readonly #pending: PendingChanges;
  readonly #digestEnabled: boolean;
  readonly ownerOptions: OwnerOptions;

  /** Shared by the sub-operations of the current request. */
  #zxid: Zxid = ZXID_ZERO;
  #time: Millis = 0;
  #session: SessionId = SESSION_NONE;

  constructor(pending: PendingChanges, config: ServerConfig) {
    const { digestEnabled, extendedTypesEnabled: extendedTypes, emulate353TTLNodes: emulate353 } = config;
    this.#pending = pending;
    this.#digestEnabled = digestEnabled;
    this.ownerOptions = { extendedTypes, emulate353 };
  }

  begin(zxid: Zxid, time: Millis, session: SessionId): void {
    this.#zxid = zxid;
    this.#time = time;
    this.#session = session;
    this.#pending.quotas?.begin(zxid);
  }

  create(fields: CreateFields, path: string, acl: readonly Acl[], parentBefore: ChangeRecord): SubTxn {
    const zxid = this.#zxid;
    const ephemeral = fields.flags === 1 || fields.flags === 3;
    const { data } = fields;
    const prefix = this.#digestEnabled ? digestPrefix(path, data) : 0;
    const parent = this.#pending.change(parentBefore, zxid);
    // Wraps after 2^31 - 1; the tree then ignores it, as it is not greater.
    const parentCVersion = (parent.cversion + 1) | 0;
    if (parentCVersion > parent.cversion) {
      parent.cversion = parentCVersion;
      parent.pzxid = zxid;
    }
    parent.childCount++;
    this.#pending.put(parent);
    let txn: SubTxn;
    let owner = 0n;
    if (fields.type === OpCode.createTTL) {
      owner = ttlOwner(fields.ttl, this.ownerOptions)!;
      txn = { type: OpCode.createTTL, path, data, acl, parentCVersion, ttl: fields.ttl, digestPrefix: prefix };
    } else if (fields.type === OpCode.createContainer) {
      owner = CONTAINER_OWNER;
      txn = { type: OpCode.createContainer, path, data, acl, parentCVersion, digestPrefix: prefix };
    } else {
      if (ephemeral) owner = this.#session;
      const type = fields.type === OpCode.create2 ? OpCode.create2 : OpCode.create;
      txn = { type, path, data, acl, ephemeral, parentCVersion, digestPrefix: prefix };
    }
    this.#put(path, owner, acl, prefix, data?.length ?? 0);
    this.#pending.quotas?.onCreated(path, data);
    return txn;
  }

  #put(path: string, owner: bigint, acl: readonly Acl[], prefix: number, dataLength: number): void {
    const zxid = this.#zxid;
    this.#pending.put({
      path,
      zxid,
      exists: true,
      czxid: zxid,
      mzxid: zxid,
      pzxid: zxid,
      ctime: this.#time,
      mtime: this.#time,
      version: 0,
      cversion: 0,
      aversion: 0,
      owner,
      childCount: 0,
      dataLength,
      acl,
      digestPrefix: prefix | 0,
      digest: 0,
      isNew: true,
      previous: undefined,
      pending: false,
      superseded: false,
    });
  }

  delete(nodeBefore: ChangeRecord, parentBefore: ChangeRecord): void {
    const zxid = this.#zxid;
    const parent = this.#pending.change(parentBefore, zxid);
    parent.childCount--;
    if (zxid > parent.pzxid) parent.pzxid = zxid;
    this.#pending.put(parent);
    const node = this.#pending.change(nodeBefore, zxid);
    node.exists = false;
    this.#pending.quotas?.onDeleted(node.path, node.dataLength);
    this.#pending.bound.add(-nodeBytesOf(node.path, node.dataLength), 0, "none");
    this.#pending.put(node);
  }

  setData(before: ChangeRecord, data: Uint8Array | null): SetDataTxn {
    const node = this.#change(before, nextVersion(before.version), data);
    return {
      type: OpCode.setData,
      path: node.path,
      data,
      version: node.version,
      digestPrefix: node.digestPrefix,
    };
  }

  /** Unlike {@link setData}, takes the version from the txn. */
  reconfig(before: ChangeRecord, txn: SetDataTxn): void {
    this.#change(before, txn.version, txn.data);
  }

  setAcl(before: ChangeRecord, acl: readonly Acl[]): SetAclTxn {
    const node = this.#pending.change(before, this.#zxid);
    node.aversion = nextVersion(before.aversion);
    node.acl = acl;
    this.#pending.put(node);
    return { type: OpCode.setACL, path: node.path, acl, version: node.aversion };
  }

  #change(before: ChangeRecord, version: number, data: Uint8Array | null): ChangeRecord {
    const node = this.#pending.change(before, this.#zxid);
    this.#pending.quotas?.onDataChanged(node.path, data, node.dataLength);
    node.dataLength = data?.length ?? 0;
    node.version = version;
    node.mzxid = this.#zxid;
    node.mtime = this.#time;
    if (this.#digestEnabled) node.digestPrefix = digestPrefix(node.path, data) | 0;
    this.#pending.put(node);
    return node;
  }
}
