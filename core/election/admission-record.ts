/** Logs what admission.ts has decided, on both sides of a call, and keeps it for `vivarium status`. It decides nothing. */
import type { Address, Context, Millis } from "../actor.ts";
import { cite } from "../base/manual.ts";
import type { ServerDescription } from "../config.ts";
import type { Denial } from "../protocol/admission-messages.ts";
import type { QuorumConfig } from "../quorum/config.ts";
import { REFUSAL_LIFETIME } from "../quorum/contacts.ts";
import { usableAddresses } from "./addresses.ts";
import type { ElectionHost } from "./host.ts";

const DENIED = "refused a server that is not confirmed as a member";
/** The different lines that are logged within {@link REFUSAL_LIFETIME}. A refused server calls again and again. */
const LINES_MAX = 32;

export class AdmissionRecord {
  readonly #host: ElectionHost;
  /** The members that sent no key at their last contact. */
  readonly #keyless = new Set<number>();
  readonly #logged = new Set<string>();
  #loggedSince: Millis = -Infinity;

  constructor(host: ElectionHost) {
    this.#host = host;
  }

  onSeen(id: number, hasKeys: boolean): void {
    if (hasKeys) this.#keyless.delete(id);
    else this.#keyless.add(id);
  }

  /** This server has refused a caller with the id `server`. */
  onDenied(cx: Context, server: number, from: Address | undefined, denial: Denial): void {
    const reason = whyDenied(server, denial);
    this.#host.contacts?.onRefused(cx.now, { kind: "unconfirmed", reason, from, server });
    this.#log(cx, DENIED, server, reason, from);
  }

  /** The status of the leader alone shows an unlisted server, because only the leader learns when it has joined. */
  onUnlisted(cx: Context, server: number, from: Address | undefined): void {
    this.#log(cx, DENIED, server, whyDenied(server, { cause: "unlisted" }), from);
  }

  /** A server that is no member has the newer `config`. If this server is in it, it may have missed a reconfig. */
  onUnknownConfig(cx: Context, server: number, config: QuorumConfig): void {
    const { view, myId, contacts } = this.#host;
    const own = view.electionAddressesOf(myId);
    if (!config.members.get(myId)?.electionAddresses.some((address) => own.includes(address))) return;
    const reason = "there is a newer list of members, with a line for this server";
    contacts?.onRefused(cx.now, { kind: "newerList", reason, server });
    this.#log(cx, "ignoring the configuration of a server that is no member", server, reason);
  }

  onAdmitted(server: number): void {
    this.#host.contacts?.forget("unconfirmed", server);
  }

  /** The member `server` has refused this server. */
  onDeniedBy(cx: Context, server: number, { cause, address }: Denial): void {
    const [listed] = usableAddresses(address === undefined ? [] : [address]);
    const reason = whyDenied(this.#host.myId, { cause, address: listed });
    this.#host.contacts?.onRefused(cx.now, { kind: cause === "unlisted" ? "unlisted" : "notAdmitted", reason, server });
    this.#log(cx, "a member does not admit this server", server, reason);
  }

  /** Without `server`, the leader has admitted this server, and earlier refusals are out of date. */
  onAdmittedBy(server?: number): void {
    for (const kind of ["unlisted", "notAdmitted", "newerList"] as const) this.#host.contacts?.forget(kind, server);
  }

  /** The lines of `vivarium status` about the ids that any caller can take. */
  report({ admitsAnyCaller }: ServerDescription): string[] {
    const { view, myId, ensemble } = this.#host;
    if (admitsAnyCaller === true)
      return [
        `Warning: all ids are unprotected, because this server has verifyMembers=false; see ${cite("unprotectedIds")}`,
      ];
    if (!ensemble.verifyMembers) return [];
    const hasWildcard = (id: number): boolean =>
      view.configs().some(({ members, version }) => {
        const line = members.get(id);
        // The others have this server's own line only if a leader has given it a version.
        return (
          line !== undefined && usableAddresses(line.electionAddresses).length === 0 && (id !== myId || version > 0)
        );
      });
    const ids = view.members();
    return [
      ...warn(ids.filter(hasWildcard), "the election address in its line is a wildcard"),
      ...warn(
        ids.filter((id) => this.#keyless.has(id) && !hasWildcard(id)),
        "that member runs Apache ZooKeeper or an earlier release, or does not verify members",
      ),
    ];
  }

  #log(cx: Context, message: string, server: number, reason: string, from?: Address): void {
    if (cx.now >= this.#loggedSince + REFUSAL_LIFETIME) {
      this.#loggedSince = cx.now;
      this.#logged.clear();
    }
    const line = `${message} ${server} ${reason}`;
    if (this.#logged.has(line) || this.#logged.size >= LINES_MAX) return;
    this.#logged.add(line);
    cx.facts.log("warn", message, { server, reason, ...(from && { from }), advice: `see ${cite("admission")}` });
  }
}

function whyDenied(id: number, { cause, address }: Denial): string {
  if (cause === "unlisted") return `there is no line server.${id}`;
  const problem = cause === "disowned" ? "another server answers there" : "no server answers there";
  return `the line server.${id} has ${address ?? "another address"}, and ${problem}`;
}

function warn(ids: readonly number[], why: string): string[] {
  return ids.map(
    (id) => `Warning: the id of server ${id} is unprotected, because ${why}; see ${cite("unprotectedIds")}`,
  );
}
