/** Lets the recipes learn of the application's own creates, whose nodes they must not take for late ones. */
import type { Data } from "./operations.ts";

export type CreateListener = (path: string, data: Data | undefined) => void;

/** The key of a client's listener. A recipe may come from another copy of the package. */
export const ON_CREATE: unique symbol = Symbol.for("vivarium.onCreate");

export function noteCreate(zk: object, path: string, data: Data | undefined): void {
  (zk as { [ON_CREATE]?: CreateListener })[ON_CREATE]?.(path, data);
}
