/** The AdminServers of an ensemble of real processes. */
import fs from "node:fs";
import { freePort } from "../../../real/servers/free-port.ts";
import type { Ensemble, Member } from "./ensemble.ts";

export interface Admins {
  backup: (member: Member) => Promise<Uint8Array>;
  /** Status 0: no reply. */
  restore: (member: Member, body: Uint8Array) => Promise<{ status: number; text: string }>;
}

/** Call it before the members start. Only ours get one. */
export async function addAdminServers({ members }: Ensemble): Promise<Admins> {
  const urls = new Map<Member, string>();
  for (const member of members) {
    const port = await freePort();
    urls.set(member, `http://127.0.0.1:${port}/commands`);
    if (member.kind !== "vivarium") continue;
    const lines = ["enableServer=true", "serverAddress=127.0.0.1", `serverPort=${port}`, "rateLimiterIntervalInMS=0"];
    fs.appendFileSync(member.configFile, lines.map((line) => `admin.${line}\n`).join(""));
  }
  const headers = { authorization: "digest root:secret" };
  return {
    backup: async (member) =>
      new Uint8Array(await (await fetch(`${urls.get(member)}/snapshot`, { headers })).arrayBuffer()),
    restore: (member, body) =>
      fetch(`${urls.get(member)}/restore`, { method: "POST", headers, body }).then(
        async (response) => ({ status: response.status, text: await response.text() }),
        () => ({ status: 0, text: "" }),
      ),
  };
}
