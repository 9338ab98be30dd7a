/** One connection as `stat` and `cons` print it (Java: ServerCnxn.dumpConnectionInfo). */
import { formatSession, SESSION_NONE } from "../../base/ids.ts";
import { formatZxid } from "../../base/zxid.ts";
import { requestType } from "../../protocol/op-codes.ts";
import type { ClientLink } from "../clients/connection.ts";

/** The number in brackets is Java's NIO interest set: 1 while reading, and 0 for the connection that asks. */
export function connectionLine(link: ClientLink, form: "brief" | "full", asking: boolean): string {
  const interest = asking ? 0 : link.paused ? 4 : 1;
  const counts = `queued=${link.outstanding},recved=${link.packetsReceived},sent=${link.packetsSent}`;
  return ` /${link.remote}[${interest}](${counts}${form === "full" && link.session !== SESSION_NONE ? details(link) : ""})`;
}

export function lastOperation(link: ClientLink): string {
  return requestType(link.lastType)?.cons ?? "NA";
}

function details(link: ClientLink): string {
  const fields = [
    `sid=${formatSession(link.session)}`,
    `lop=${lastOperation(link)}`,
    `est=${link.established}`,
    `to=${link.timeout}`,
  ];
  if (link.lastCxid >= 0) fields.push(`lcxid=0x${link.lastCxid.toString(16)}`);
  fields.push(
    `lzxid=${link.lastZxid < 0 ? "0xffffffffffffffff" : formatZxid(link.lastZxid)}`,
    `lresp=${link.lastResponseAt}`,
    `llat=${link.lastLatency}`,
    `minlat=${link.latencyMin === Infinity ? 0 : link.latencyMin}`,
    `avglat=${link.latencyAverage}`,
    `maxlat=${link.latencyMax}`,
  );
  return `,${fields.join(",")}`;
}
