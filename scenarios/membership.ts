/** Settings and member lines for the reconfiguration scenarios. */
import type { ServerConfig } from "../core/config.ts";

export const ENABLED: Partial<ServerConfig> = { reconfigEnabled: true, skipAcl: true };

function membersAs(role: "participant" | "observer", ids: readonly number[]): string {
  return ids.map((id) => `server.${id}=server${id}:2888:3888:${role};server${id}:2181`).join(",");
}
export function withVote(...ids: readonly number[]): string {
  return membersAs("participant", ids);
}
export function withoutVote(...ids: readonly number[]): string {
  return membersAs("observer", ids);
}
