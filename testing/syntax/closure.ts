/** Reads what a function has captured, through Node's inspector. That takes about a millisecond, and opens no port. */
import { runInThisContext } from "node:vm";
import { realProcess } from "../platform/platform.ts";

export interface Closure {
  /** The variables around the function, the innermost first, without the globals. */
  readonly scopes: readonly object[];
  /** The function and the `this` of a bound function. */
  readonly target?: unknown;
  readonly receiver?: unknown;
}

interface Reply {
  readonly result: { readonly objectId: string };
  readonly internalProperties: readonly { readonly name: string; readonly value: { readonly objectId?: string } }[];
}

const SLOT = "__vivariumInspected";

export function closureOf(fn: unknown): Closure {
  const found: Record<string, unknown> = { fn };
  const global = runInThisContext("globalThis") as object;
  Reflect.set(global, SLOT, found);
  try {
    copyInternalProperties();
  } catch {
    // Node may be built without the inspector, or deny its use.
    return { scopes: [] };
  } finally {
    Reflect.deleteProperty(global, SLOT);
  }
  const scopes = Array.from((found["[[Scopes]]"] ?? []) as ArrayLike<{ object: object }>, ({ object }) => object);
  return { scopes: scopes.slice(0, -1), target: found["[[TargetFunction]]"], receiver: found["[[BoundThis]]"] };
}

function copyInternalProperties(): void {
  const session = new (realProcess.getBuiltinModule("node:inspector").Session)();
  // A session in the same thread replies at once.
  const post = (method: string, parameters: object): Reply => {
    let reply: unknown;
    session.post(`Runtime.${method}`, parameters, (_, result) => (reply = result));
    return reply as Reply;
  };
  session.connect();
  try {
    const { objectId } = post("evaluate", { expression: `${SLOT}.fn` }).result;
    const functionDeclaration = `(name, value) => { ${SLOT}[name] = value; }`;
    for (const { name, value } of post("getProperties", { objectId, ownProperties: true }).internalProperties) {
      if (value.objectId !== undefined)
        post("callFunctionOn", {
          objectId,
          functionDeclaration,
          arguments: [{ value: name }, { objectId: value.objectId }],
        });
    }
  } finally {
    session.disconnect();
  }
}
