/** The replies of several members as one table, and whether they are those of a healthy ensemble. */
import { escapeLine } from "../../core/base/printable.ts";
import { epochOf, formatZxid, parseZxidHex, type Zxid } from "../../core/base/zxid.ts";
import { fieldOf, isNotServing, type Reply } from "./reply.ts";

const ROLES: ReadonlySet<string> = new Set(["leader", "follower", "observer", "standalone", "read-only"]);
const UNKNOWN = "-";

export interface MemberReply extends Reply {
  readonly address: string;
}

/** The lines are escaped. */
export interface EnsembleReport {
  readonly table: readonly string[];
  /** For standard error: what `status` says there of each member alone, and why no lag is known. */
  readonly remarks: readonly string[];
  readonly isHealthy: boolean;
}

interface Member extends MemberReply {
  readonly role: string | undefined;
  readonly zxid: Zxid | undefined;
  readonly clients: number | undefined;
}

export function reportEnsemble(replies: readonly MemberReply[]): EnsembleReport {
  const members = replies.map(readMember);
  const leaders = members.filter(({ role }) => role === "leader");
  const leader = leaders.length === 1 ? leaders[0] : undefined;
  const problems = members.map((member) => problemOf(member, members));
  const isHealthy = problems.every((problem) => problem === "");
  const rows = members.map((member, i) => [
    member.address,
    member.role ?? UNKNOWN,
    member.zxid === undefined ? UNKNOWN : formatZxid(member.zxid),
    String(lagOf(member, leader) ?? UNKNOWN),
    String(member.clients ?? UNKNOWN),
    problems[i]!,
  ]);
  const remarks = members.flatMap(({ address, notices, hints }) =>
    [...notices, ...hints].map((line) => `${address}: ${line}`),
  );
  if (leaders.length === 0 && members.some(isLearner))
    remarks.push("vivarium: no leader has answered at these addresses, so the lag is unknown");
  return {
    table: align([["MEMBER", "ROLE", "ZXID", "LAG", "CLIENTS", isHealthy ? "" : "PROBLEM"], ...rows]),
    remarks: remarks.map(escapeLine),
    isHealthy,
  };
}

/** A member that does not serve reports no numbers, although it may keep its clients through an election. */
function readMember(reply: MemberReply): Member {
  const mode = fieldOf(reply.answer, "Mode") ?? "";
  if (reply.failure !== undefined || !ROLES.has(mode))
    return { ...reply, role: undefined, zxid: undefined, clients: undefined };
  const connections = fieldOf(reply.answer, "Connections") ?? "";
  return {
    ...reply,
    role: mode,
    zxid: parseZxidHex(fieldOf(reply.answer, "Zxid")?.replace(/^0x/, "") ?? ""),
    // The server counts the connection that asks.
    clients: /^\d{1,10}$/.test(connections) ? Math.max(0, Number(connections) - 1) : undefined,
  };
}

function isLearner({ role }: Member): boolean {
  return role === "follower" || role === "observer";
}

/** The transactions that the leader has applied and the member has not. Zxids of two epochs do not tell their number. */
function lagOf(member: Member, leader: Member | undefined): number | undefined {
  if (leader?.zxid === undefined || member.zxid === undefined) return undefined;
  if (member !== leader && !isLearner(member)) return undefined;
  if (epochOf(member.zxid) !== epochOf(leader.zxid)) return undefined;
  // A member that answers after the leader may have later transactions.
  return Math.max(0, leader.zxid - member.zxid);
}

/** "" for a member that serves as part of one ensemble. */
function problemOf(member: Member, all: readonly Member[]): string {
  const { role, answer, notices, failure } = member;
  if (role === undefined) {
    if (!isNotServing(answer)) return failure ?? `not serving (mode ${fieldOf(answer, "Mode")})`;
    const name = fieldOf(notices.join("\n"), "Name");
    return name === undefined ? "not serving" : `not serving (${name})`;
  }
  if (role === "read-only") return "has no quorum, and serves only read-only clients";
  if (role === "standalone") return all.length > 1 ? "is not a member of an ensemble" : "";
  if (role !== "leader") return "";
  const others = all.filter((other) => other !== member);
  const rival = others.find((other) => other.role === "leader");
  if (rival !== undefined) return `${rival.address} also answers as a leader`;
  const ahead = others.find((other) => isLearner(other) && hasLaterEpoch(other, member));
  return ahead === undefined ? "" : `${ahead.address} follows a leader of a later epoch`;
}

function hasLaterEpoch({ zxid }: Member, than: Member): boolean {
  return zxid !== undefined && than.zxid !== undefined && epochOf(zxid) > epochOf(than.zxid);
}

function align(rows: readonly (readonly string[])[]): string[] {
  const cells = rows.map((row) => row.map(escapeLine));
  const widths = cells[0]!.map((_, column) => Math.max(...cells.map((row) => row[column]!.length)));
  return cells.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column]!))
      .join("  ")
      .trimEnd(),
  );
}
