/** Words the record of a member's contacts, so that it does not advise starting a server that runs. */
import { cite } from "../base/manual.ts";
import type { Member } from "../quorum/config-text.ts";
import type { ContactRefusal, Contacts } from "../quorum/contacts.ts";
import { otherEndOf, REFUSAL_LIFETIME } from "../quorum/contacts.ts";
import type { Waiting } from "./data-loss/wait-messages.ts";

const DOCTOR = "vivarium doctor zoo.cfg";
const STATUS = "vivarium status zoo.cfg";
const SETTINGS = "the members' sslQuorum, portUnification, ssl.quorum and quorum.auth settings";
const SAME_ID =
  "A caller has this server's id: two members have the same myid, or two server.N lines lead to one member. " +
  "Check that each member's myid is the N of the line with its own address";
const UNCONFIRMED = `If that caller is the member, correct its line, its DNS record or the firewall; see ${cite("admission")}`;
const KEEP_DATA = "Correct that first, and accept no loss of data: a voter that runs may have the latest writes";
/** For each kind. The log has the others. */
const LISTED_MAX = 3;

/** What is known of a voter from which there is no vote. */
interface Absence {
  readonly state: "refused" | "unconfirmed" | "silent" | "unresolved" | "unreachable";
  readonly text: string;
  readonly failure?: ContactRefusal;
}

/** Corrects a wait whose reason takes the `absent` voters for stopped. */
export function explainAbsence(waiting: Waiting, absent: readonly Member[], contacts: Contacts): Waiting {
  if (absent.length === 0) return waiting;
  const absences = absent.map((member) => absenceOf(member, contacts));
  const those = (...states: Absence["state"][]): string[] =>
    states.flatMap((wanted) => absences.flatMap(({ state, text }) => (state === wanted ? text : [])));
  const known = those("refused", "unconfirmed", "silent", "unresolved");
  const hasSameId = contacts.refusals.some(({ kind }) => kind === "sameId");
  if (known.length === 0 && !hasSameId) return waiting;
  const isRefused = those("refused").length > 0;
  const isDown = those("unresolved", "unreachable").length > 0;
  const advice = [
    isRefused && `Compare ${SETTINGS}, passwords and certificates`,
    hasSameId && SAME_ID,
    those("unconfirmed").length > 0 && UNCONFIRMED,
    those("silent").length > 0 &&
      'A server that accepts connections is starting or paused, or refuses this server: "vivarium status" on it, or its log, ' +
        `says why${isRefused || hasSameId ? "" : `. If that lasts, compare ${SETTINGS}, their myid, and their lines for this server; see ${cite("admission")}`}`,
    // In a container network, the name of a stopped server does not resolve either.
    those("unresolved").length > 0 &&
      "If a server whose name does not resolve is running, correct its server.N line or DNS",
  ];
  const runs = isRefused || hasSameId || those("unconfirmed", "silent").length > 0;
  if (!runs) return { ...waiting, reason: sentences(waiting.reason, `Also, ${known.join("; ")}`, ...advice) };
  const first = sentences(known.join("; "), ...advice);
  if (waiting.kind === "ensemble") return { ...waiting, reason: sentences(first, `Meanwhile, ${waiting.reason}`) };
  const command = isRefused ? DOCTOR : STATUS;
  // The usual command may give up the writes of a voter that runs. It stays in the text, since a proxy may outlive its server.
  if (waiting.kind !== "quorum") {
    const otherwise = `The rest applies only if no absent voter is running, as when a proxy answers for it: ${waiting.reason}`;
    return {
      ...waiting,
      command,
      reason: sentences(first, KEEP_DATA, otherwise, `In that case the command is "${waiting.command}"`),
    };
  }
  // The usual advice goes on to start empty voters, which could form a quorum without the data of one that runs.
  const reason = sentences(
    [...known, ...those("unreachable")].join("; "),
    "The remaining voters are not a quorum",
    ...advice,
    isDown && "If a voter that does not answer is stopped and has its data, start it",
  );
  return { ...waiting, reason, command };
}

/** The absent voters may have been removed, while their successors serve. No server calls this one then. */
export function withReconfigCaution(waiting: Waiting): Waiting {
  if (waiting.kind !== "quorum" && waiting.kind !== "data") return waiting;
  const caution = `if a reconfig has changed the members while this server was down, follow only ${cite("missedReconfig")}`;
  return { ...waiting, reason: `${caution}. Otherwise: ${waiting.reason}` };
}

function absenceOf({ id, electionAddresses }: Member, contacts: Contacts): Absence {
  const denial = contacts.refusals.find(({ kind, server }) => kind === "unconfirmed" && server === id);
  if (denial !== undefined)
    return { state: "unconfirmed", failure: denial, text: `a caller with the id ${id} ${describeFailure(denial)}` };
  const outcomes = electionAddresses.map((address) => contacts.outcomeAt(address));
  const unanswered: Absence = outcomes.includes("unresolved")
    ? { state: "unresolved", text: `the host name of server ${id} does not resolve` }
    : { state: "unreachable", text: `no answer from server ${id}` };
  if (outcomes.every((outcome) => outcome !== undefined && outcome !== "reached")) return unanswered;
  const failures = contacts.refusals.filter(({ kind }) => kind === "tls" || kind === "login");
  const failure =
    failures.find(({ to }) => to !== undefined && electionAddresses.includes(to)) ??
    failures.find(({ server }) => server === id);
  if (failure !== undefined)
    return { state: "refused", failure, text: `authentication with server ${id} ${describeFailure(failure)}` };
  return outcomes.includes("reached")
    ? { state: "silent", text: `server ${id} accepts connections, but has sent no vote` }
    : unanswered;
}

function describeFailure({ kind, reason }: ContactRefusal): string {
  return `${kind === "tls" ? "failed in the TLS handshake" : kind === "login" ? "failed" : "was refused"} (${reason})`;
}

/** Lists the latest refusals of each kind. Undefined if there is none. */
export function describeRefusals(refusals: readonly ContactRefusal[]): string | undefined {
  if (refusals.length === 0) return undefined;
  const kinds = [...new Set(refusals.map(({ kind }) => kind))];
  const listed = kinds.flatMap((wanted) => refusals.filter(({ kind }) => kind === wanted).slice(-LISTED_MAX));
  const texts = listed.map((refusal) => {
    const { kind, to, from } = refusal;
    const direction = to !== undefined ? "to" : from !== undefined ? "from" : "with";
    return `a ${kind === "login" ? "login" : "connection"} ${direction} ${otherEndOf(refusal)} ${describeFailure(refusal)}`;
  });
  if (listed.length < refusals.length) texts.push("the log has more");
  return `In the last ${REFUSAL_LIFETIME / 1000} s, on the ports between members, ${texts.join("; ")}`;
}

/** Adds the refusals that {@link explainAbsence} has not named for the `absent` voters. */
export function withRefusals(waiting: Waiting, absent: readonly Member[], contacts: Contacts): Waiting {
  const named = absent.map((member) => absenceOf(member, contacts).failure);
  const others = contacts.refusals.filter((refusal) => !named.includes(refusal) && !isDenial(refusal));
  return { ...waiting, reason: sentences(waiting.reason, describeRefusals(others)) };
}

/** This server and another disagree about who is a member. role-waits.ts words that. */
export function isDenial({ kind }: ContactRefusal): boolean {
  return kind === "unlisted" || kind === "notAdmitted" || kind === "newerList";
}

function sentences(...parts: readonly (string | false | undefined)[]): string {
  return parts.filter(Boolean).join(". ");
}
