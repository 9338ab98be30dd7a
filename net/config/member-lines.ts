/** Finds member lines that are read as something else than their author probably meant. */
import { usableAddresses } from "../../core/election/addresses.ts";
import type { QuorumConfig } from "../../core/quorum/config.ts";
import type { Member } from "../../core/quorum/config-text.ts";
import { findRow } from "./apply.ts";
import type { Property } from "./properties.ts";
import { withoutPrefix } from "./system-properties.ts";

const MEMBER_KEY = /^(server|group|weight)\./;
/** A mistake there hides myid and the data. */
const DIRECTORY_KEY = /^data(Log)?Dir$/;
const INNER_KEY = /server\.\d+\s*=/i;
const TWO_PORTS = /:\d{1,5}:\d{1,5}(?![\d.])/;
const OWN_LINES = "write each member on a line of its own, as server.N=host:2888:3888";

/** The likely cause of a member line's syntax error. */
export function mistakeIn(value: string): string | undefined {
  if (/["'“”‘’]/.test(value)) return "has quotes, which are part of the value in this file; remove them";
  if (value.includes("#")) return "has a comment, which is part of the value in this file; put it on a line of its own";
  if (INNER_KEY.test(value) || value.split(/[\s,;]+/).filter((part) => TWO_PORTS.test(part)).length > 1)
    return value.includes("|") ? undefined : `has several members; ${OWN_LINES}`;
  if (/:\d+:\d+(:[a-z]+)?::\d+$/i.test(value))
    return "ends in ::ID, as in Bitnami's ZOO_SERVERS; remove that ending, because the id is the N of server.N";
  if (/:\d+:\d+:\d+$/.test(value))
    return "has a third port; a client port follows a semicolon, as in host:2888:3888;2181";
  return undefined;
}

/** A warning about a line that is accepted. It never quotes the value, which may be a password after all. */
export function misreadLine(property: Property, inEnsemble: boolean): string | undefined {
  const key = withoutPrefix(property.key);
  const { value } = property;
  if (MEMBER_KEY.test(key))
    return value.includes(",")
      ? `a comma ends the entry here, but Apache ZooKeeper refuses it; ${OWN_LINES}`
      : undefined;
  if (DIRECTORY_KEY.test(key) && /\s#|^["']/.test(value))
    return "has a comment or quotes, which are part of the directory's name in this file";
  const row = findRow(key);
  const effect = `so it adds no member${inEnsemble ? "" : ", and this server runs standalone"}; ${OWN_LINES}`;
  // A line without a key is split at its first colon.
  if ((row === undefined || row.note !== undefined) && TWO_PORTS.test(`:${value}`))
    return `looks like a member line, but its key is not server.N, ${effect}`;
  return INNER_KEY.test(value) ? `has a member line in its value, ${effect}` : undefined;
}

/** Addresses at which a member cannot be reached, with the id of the line that is at fault. */
export function addressProblems({ members }: QuorumConfig, own: Member): [id: number, problem: string][] {
  const problems: [number, string][] = [];
  const owners = new Map<string, number>();
  const isWildcard = ({ electionAddresses }: Member): boolean => usableAddresses(electionAddresses).length === 0;
  for (const member of members.values()) {
    for (const address of member.electionAddresses) {
      const other = owners.get(address.toLowerCase()) ?? member.id;
      owners.set(address.toLowerCase(), other);
      if (other !== member.id)
        problems.push([
          member.id,
          `server.${member.id} has the election address of server.${other}, ${address}; only one of them can listen there`,
        ]);
    }
    if (isWildcard(member) && !isWildcard(own))
      problems.push([
        member.id,
        `server.${member.id} has a wildcard address, which suits only a server's own line, but myid says ${own.id}`,
      ]);
  }
  return problems;
}
