/** How servers, sessions and zxids are written in scenarios, timelines and violations. */

/** The host name of the server with this id: `server1`. */
export function nameOf(id: number): string {
  return `server${id}`;
}

/** The inverse of {@link nameOf}. */
export function idOf(server: string): number {
  return Number(server.slice("server".length));
}

/** `server.counter`. The timestamp in a session id is left out, because these two parts identify it. */
export function formatSession(session: bigint): string {
  const id = BigInt.asUintN(64, session);
  return `${id >> 56n}.${id & 0xffffn}`;
}

/** `epoch:counter`, in hexadecimal. */
export function formatZxid(zxid: number): string {
  return `${Math.floor(zxid / 0x1_0000_0000).toString(16)}:${(zxid % 0x1_0000_0000).toString(16)}`;
}

/** The host name under which the simulated operator's steps are logged. */
export const OPERATOR = "operator";
