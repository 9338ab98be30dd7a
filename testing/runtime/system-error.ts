import { constants } from "node:os";
import { outOfSimulation } from "../platform/context.ts";

/** The target of a failed call, in the fields that Node uses. */
export type Target = { readonly hostname: string } | { readonly address: string; readonly port: number };

/** libuv's EAI_NONAME, which has no system errno. */
const NO_NAME = 3008;

/** An error shaped like Node's system errors. */
export function systemError(code: string, syscall: string, target?: Target): Error {
  const name =
    target === undefined ? "" : "port" in target ? ` ${target.address}:${target.port}` : ` ${target.hostname}`;
  const errno = -((constants.errno as Readonly<Record<string, number>>)[code] ?? NO_NAME);
  const error = outOfSimulation(() => new Error(`${syscall} ${code}${name}`));
  return Object.assign(error, { errno, code, syscall, ...target });
}
