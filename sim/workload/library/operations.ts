/** Translates a scenario's steps into calls of the client library, and says which steps it has no call for. */
import { ZooKeeperError } from "../../../core/client/errors.ts";
import type { WatchListener } from "../../../core/client/events.ts";
import type { CreateMode, CreateOptions, Operation } from "../../../core/client/operations.ts";
import * as operations from "../../../core/client/operations.ts";
import { requirePath } from "../../../core/client/paths.ts";
import type { WriteOperation } from "../../../core/client/transactions.ts";
import { multi, multiRead } from "../../../core/client/transactions.ts";
import { ACLS, bytesOf } from "../encode.ts";
import type { Act, CreateStep, ModeName, MultiStep, Request } from "../steps.ts";
import { isRequest } from "../steps.ts";

const MODES: Readonly<Record<ModeName, CreateMode>> = {
  persistent: "persistent",
  ephemeral: "ephemeral",
  persistentSequential: "persistent_sequential",
  ephemeralSequential: "ephemeral_sequential",
  container: "container",
  persistentWithTtl: "persistent_with_ttl",
  persistentSequentialWithTtl: "persistent_sequential_with_ttl",
};

const { getData, exists, getChildren, getChildren2, getACL, getAllChildrenNumber, getEphemerals, sync } = operations;
const WATCHABLE = { getData, exists, getChildren, getChildren2 };
const PATH_ONLY = { getACL, getAllChildrenNumber, getEphemerals, sync };

/** Undefined if the library can take the step. */
export function whyNotInLibrary(act: Act): string | undefined {
  if (act.op === "reconnect" && act.wrongPassword === true) return "the client library sends no wrong password";
  if (act.op === "reconnect" && act.oldPassword === true) return "the client library sends no old password";
  if (act.op === "misbehave" && act.own === true) return "the client library sends no bad packet in its own session";
  if (!isRequest(act) || act.op === "addAuth" || act.op === "closeSession") return undefined;
  if (act.op === "checkWatches") return "the client library has no checkWatches";
  if (act.op === "multi" && act.ops.some((part) => part.op === "create" && part.stat === true))
    return "the client library cannot ask for the stat of a create in a multi";
  try {
    if (act.op === "removeWatches") requirePath(act.path);
    else operationOf(act, () => {});
    return undefined;
  } catch (error) {
    if (!(error instanceof ZooKeeperError)) throw error;
    return `the client library refuses it with ${error.message}`;
  }
}

/** `listener` gets the events, if the request sets a watch. Throws for a request that is no `Operation`. */
export function operationOf(request: Request, listener: WatchListener): Operation<unknown> {
  switch (request.op) {
    case "create": {
      const create = request.stat === true ? operations.create2 : operations.create;
      return create(request.path, bytesOf(request.data), optionsOf(request));
    }
    case "delete":
      return operations.remove(request.path, request.version);
    case "setData":
      return operations.setData(request.path, bytesOf(request.data), request.version);
    case "setACL":
      return operations.setACL(request.path, ACLS[request.acl], request.version);
    case "multi":
      return multi(request.ops.map(partOf));
    case "multiRead": {
      const type = request.children === true ? "getChildren" : "getData";
      return multiRead(request.paths.map((path) => ({ type, path })));
    }
    case "getData":
    case "exists":
    case "getChildren":
    case "getChildren2":
      return WATCHABLE[request.op](request.path, request.watch === true ? listener : undefined);
    case "getACL":
    case "getAllChildrenNumber":
    case "getEphemerals":
    case "sync":
      return PATH_ONLY[request.op](request.path);
    case "addWatch":
      return operations.addWatch(
        request.path,
        request.recursive === true ? "persistentRecursive" : "persistent",
        listener,
      );
    case "reconfig": {
      const { joining, leaving } = request;
      return operations.reconfig({ joining: joining?.split(","), leaving: leaving?.split(",") });
    }
    case "whoAmI":
      return operations.whoAmI();
    case "addAuth":
    case "closeSession":
    case "removeWatches":
    case "checkWatches":
      throw new Error(`the client library has no operation ${request.op}`);
  }
}

function optionsOf({ mode = "persistent", acl = "open", ttl }: CreateStep): CreateOptions {
  return { mode: MODES[mode], acl: ACLS[acl], ttl: mode.endsWith("Ttl") ? ttl : undefined };
}

function partOf(part: MultiStep): WriteOperation {
  const { path } = part;
  if (part.op === "create") return { type: "create", path, data: bytesOf(part.data), ...optionsOf(part) };
  if (part.op === "setData") return { type: "setData", path, data: bytesOf(part.data), version: part.version };
  return { type: part.op, path, version: part.version };
}
