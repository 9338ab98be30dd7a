/** Decides what the sender of a write may do: the checks of its session and of ACLs, for the prepare stage. */
import { checkAcl, fixupAcl, NO_IDS } from "../auth/acl.ts";
import type { SessionId } from "../base/ids.ts";
import { SESSION_NONE } from "../base/ids.ts";
import { utf8Length } from "../jute/utf8.ts";
import { Code } from "../protocol/codes.ts";
import type { Acl, Id, RawAcl } from "../protocol/data.ts";
import { ACL_BYTES_MIN } from "../protocol/data.ts";
import type { Request } from "./request.ts";
import { LOCAL_OWNER } from "./request.ts";
import type { ServerState } from "./state.ts";

export class WriteAccess {
  readonly #state: ServerState;
  /** Shared by the sub-operations of the current request. */
  #session: SessionId = SESSION_NONE;
  #owner: unknown = LOCAL_OWNER;
  #ids: readonly Id[] = NO_IDS;
  /** Bytes that the current request may still add by expanding `auth` ACL entries. */
  #aclRoom = 0;

  constructor(state: ServerState) {
    this.#state = state;
  }

  /** The checks that follow are those of `request`. */
  begin(request: Request): void {
    this.#session = request.session;
    this.#owner = request.owner;
    this.#ids = request.ids;
    this.#aclRoom = this.#state.config.juteMaxBufferExtra / 2;
  }

  /**
   * Checks that the session is alive and owned by the requesting server (Java: LeaderSessionTracker.checkSession). An
   * unknown id may be a learner's local session, unless this server issued it or it was once global. `global`: a local
   * session is refused.
   */
  checkSession(global: boolean): number {
    const { sessions, config } = this.#state;
    const id = this.#session;
    const code = sessions.checkOwner(id, this.#owner);
    if (code !== Code.UNKNOWNSESSION) return code;
    if (global || id === SESSION_NONE || config.ensemble?.localSessionsEnabled !== true) return Code.SESSIONEXPIRED;
    const local = sessions.local.get(id);
    if (local !== undefined) return local.closing ? Code.SESSIONEXPIRED : Code.OK;
    return sessions.isOfThisServer(id) || sessions.ended.has(id) ? Code.SESSIONEXPIRED : Code.OK;
  }

  allows(acl: readonly Acl[], perm: number): boolean {
    const { auth, config } = this.#state;
    return checkAcl(auth, acl, perm, this.#ids, config.skipAcl);
  }

  /** Limits the expansion of `auth` entries: a small request must not become a txn too long to read back. */
  fixupAcl(raw: readonly RawAcl[] | null): readonly Acl[] | number {
    const acl = fixupAcl(this.#state.auth, raw, this.#ids);
    if (typeof acl === "number" || !raw!.some(({ scheme }) => scheme === "auth")) return acl;
    for (const { scheme, id } of acl) {
      this.#aclRoom -= ACL_BYTES_MIN + utf8Length(scheme) + utf8Length(id);
      // At once: the entries of one request may come to gigabytes.
      if (this.#aclRoom < 0) return Code.INVALIDACL;
    }
    return acl;
  }
}
