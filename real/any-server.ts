import type { Cut } from "../sim/faults/kinds/cut.ts";

/**
 * Widens a cut between `client` and one server to all servers, because on real servers the client may pick another one
 * than in the run that the cut comes from. Undefined for any other cut.
 */
export function cutAtAnyServer(cut: Cut, client: string, servers: readonly string[]): Cut | undefined {
  if (cut.from === client && servers.includes(cut.to)) return { ...cut, to: "servers" };
  return cut.to === client && servers.includes(cut.from) ? { ...cut, from: "servers" } : undefined;
}
