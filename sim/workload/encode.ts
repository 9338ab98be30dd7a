/** Encodes steps in ZooKeeper's wire format, without the defaults and validation of a client library. */
import type { Zxid } from "../../core/base/zxid.ts";
import { digestId } from "../../core/auth/providers.ts";
import { encodeUtf8 } from "../../core/jute/utf8.ts";
import type { Writer } from "../../core/jute/writer.ts";
import type { Acl } from "../../core/protocol/data.ts";
import { CREATOR_ALL_ACL, OPEN_ACL_UNSAFE, Perms, READ_ACL_UNSAFE } from "../../core/protocol/data.ts";
import { writeAuthPacket } from "../../core/protocol/headers.ts";
import type { MultiOp } from "../../core/protocol/multi.ts";
import { writeMultiReadRequest, writeMultiRequest } from "../../core/protocol/multi.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import {
  AddWatchMode,
  CreateMode,
  WatcherType,
  writeAddWatchRequest,
  writeCreateRequest,
  writeCreateTtlRequest,
  writeDeleteRequest,
  writePathRequest,
  writePathWatchRequest,
  writeReconfigRequest,
  writeSetAclRequest,
  writeSetDataRequest,
  writeWatchTypeRequest,
} from "../../core/protocol/requests.ts";
import type { CreateRequest, SetDataRequest } from "../../core/protocol/requests.ts";
import type { AclName, CreateStep, MultiStep, Request, SetDataStep, StepData } from "./steps.ts";
import { generatedValue } from "./values.ts";
import { DefaultMap } from "../base/default-map.ts";

/** The digest credentials of a test user: `user:user`. */
export function credentialsOf(user: string): string {
  return `${user}:${user}`;
}
const DIGESTS = new DefaultMap((user: string) => digestId(credentialsOf(user), "SHA1"));
/** Among the users of a connection, this stands for its SASL login. */
export const SASL_LOGIN = "the SASL login";
export const SASL_USER = "carol";

/** The identity that a user has in ACLs. */
export function idOf(user: string): Pick<Acl, "scheme" | "id"> {
  return user === SASL_LOGIN ? { scheme: "sasl", id: SASL_USER } : { scheme: "digest", id: digestIdOf(user) };
}

export function digestIdOf(user: string): string {
  return DIGESTS.of(user);
}

export const ACLS: Readonly<Record<AclName, readonly Acl[]>> = {
  open: OPEN_ACL_UNSAFE,
  read: READ_ACL_UNSAFE,
  alice: [{ perms: Perms.ALL, scheme: "digest", id: digestIdOf("alice") }],
  creator: CREATOR_ALL_ACL,
};

/** A step's data as bytes; a number is the length of a generated value. */
export function bytesOf(data: StepData | undefined): Uint8Array | null {
  if (data === undefined) return null;
  return typeof data === "string" ? encodeUtf8(data) : generatedValue(data);
}

/** The op code of a request. That of a create depends on its mode. */
export function typeOf(request: Request): number {
  if (request.op === "create") return typeOfCreate(request);
  if (request.op === "addAuth") return OpCode.auth;
  return OpCode[request.op];
}

function typeOfCreate({ mode, stat }: CreateStep): number {
  if (mode === "container") return OpCode.createContainer;
  if (mode === "persistentWithTtl" || mode === "persistentSequentialWithTtl") return OpCode.createTTL;
  return stat === true ? OpCode.create2 : OpCode.create;
}

export function writeBody(w: Writer, request: Request): void {
  switch (request.op) {
    case "create": {
      const record = createRecord(request);
      if (typeOfCreate(request) === OpCode.createTTL) writeCreateTtlRequest(w, { ...record, ttl: request.ttl ?? 0 });
      else writeCreateRequest(w, record);
      return;
    }
    case "delete":
      return writeDeleteRequest(w, { path: request.path, version: request.version ?? -1 });
    case "setData":
      return writeSetDataRequest(w, setDataRecord(request));
    case "setACL":
      return writeSetAclRequest(w, { path: request.path, acl: ACLS[request.acl], version: request.version ?? -1 });
    case "multi":
      return writeMultiRequest(w, request.ops.map(multiOp));
    case "multiRead": {
      const type = request.children === true ? OpCode.getChildren : OpCode.getData;
      return writeMultiReadRequest(
        w,
        request.paths.map((path) => ({ type, request: { path, watch: false } })),
      );
    }
    case "getData":
    case "exists":
    case "getChildren":
    case "getChildren2":
      return writePathWatchRequest(w, { path: request.path, watch: request.watch ?? false });
    case "getACL":
    case "getAllChildrenNumber":
    case "getEphemerals":
    case "sync":
      return writePathRequest(w, request);
    case "addWatch": {
      const mode = request.recursive === true ? AddWatchMode.persistentRecursive : AddWatchMode.persistent;
      return writeAddWatchRequest(w, { path: request.path, mode });
    }
    case "removeWatches":
    case "checkWatches":
      return writeWatchTypeRequest(w, { path: request.path, type: WatcherType[request.type] });
    case "reconfig": {
      const { joining = null, leaving = null } = request;
      const any = -1 as Zxid;
      return writeReconfigRequest(w, {
        joiningServers: joining,
        leavingServers: leaving,
        newMembers: null,
        curConfigId: any,
      });
    }
    case "addAuth":
      return writeAuthPacket(w, { type: 0, scheme: "digest", auth: encodeUtf8(credentialsOf(request.user)) });
    case "whoAmI":
    case "closeSession":
      return;
    default:
      request satisfies never;
  }
}

function createRecord({ path, data, mode = "persistent", acl = "open" }: CreateStep): CreateRequest {
  return { path, data: bytesOf(data), acl: ACLS[acl], flags: CreateMode[mode] };
}

function setDataRecord({ path, data, version = -1 }: SetDataStep): SetDataRequest {
  return { path, data: bytesOf(data), version };
}

function multiOp(step: MultiStep): MultiOp {
  if (step.op === "create") {
    const type = typeOfCreate(step);
    const request = createRecord(step);
    if (type === OpCode.createTTL) return { type, request: { ...request, ttl: step.ttl ?? 0 } };
    return { type: type as typeof OpCode.create, request };
  }
  if (step.op === "setData") return { type: OpCode.setData, request: setDataRecord(step) };
  const request = { path: step.path, version: step.version ?? -1 };
  return step.op === "check" ? { type: OpCode.check, request } : { type: OpCode.delete, request };
}
