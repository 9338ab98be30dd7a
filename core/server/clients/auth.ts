/** Authenticates client connections (Java: ZooKeeperServer.processPacket, AuthenticationHelper). */
import type { Context, Millis } from "../../actor.ts";
import { mergeIds, SUPER_SCHEME } from "../../auth/providers.ts";
import type { AuthProviders } from "../../auth/providers.ts";
import { ZXID_ZERO } from "../../base/zxid.ts";
import type { AuthConfig } from "../../config.ts";
import type { Reader } from "../../jute/reader.ts";
import { CLIENT_IDS_LENGTH } from "../../limits.ts";
import type { Replies } from "../../pipeline/replies.ts";
import type { ServerStats } from "../../pipeline/stats.ts";
import { Code } from "../../protocol/codes.ts";
import type { Id } from "../../protocol/data.ts";
import { readAuthPacket } from "../../protocol/headers.ts";
import { SASL_TOKEN_MAX, SaslDriver } from "../../protocol/sasl.ts";
import type { SaslResult } from "../../protocol/sasl.ts";
import { Hold } from "./connection.ts";
import type { ClientLink, ConnectionControl } from "./connection.ts";
import type { Audit } from "../../verify.ts";

export class ClientAuth {
  readonly #config: AuthConfig;
  readonly #auth: AuthProviders;
  readonly #stats: ServerStats;
  readonly #replies: Replies;
  readonly #connections: ConnectionControl;
  /** Connections with a pending SASL step, and the xid to answer. Their input is held meanwhile. */
  readonly #pending = new Map<ClientLink, number>();

  constructor(
    config: AuthConfig,
    auth: AuthProviders,
    stats: ServerStats,
    replies: Replies,
    connections: ConnectionControl,
  ) {
    this.#config = config;
    this.#auth = auth;
    this.#stats = stats;
    this.#replies = replies;
    this.#connections = connections;
  }

  /** If a scheme is enforced that `link` has not used, sends an error, closes the connection and returns false. */
  enforce(cx: Context, link: ClientLink, xid: number): boolean {
    if (this.#auth.satisfiesEnforcement(link.ids)) return true;
    this.#answer(cx, link, xid, Code.SESSIONCLOSEDREQUIRESASLAUTH);
    this.#connections.close(cx, link, "the client has not authenticated");
    return false;
  }

  onAuth(cx: Context, link: ClientLink, xid: number, reader: Reader): void {
    const packet = readAuthPacket(reader);
    const result =
      reader.failed || packet.scheme === null
        ? ({ kind: "failed" } as const)
        : this.#auth.authenticate(packet.scheme, packet.auth, link.remote, link.ids);
    if (packet.scheme === "ensemble" && result.kind !== "failed") {
      const checked = this.#config.ensembleNames.length > 0 && packet.auth?.length;
      this.#stats.count(`ensemble_auth_${result.kind === "misdirected" ? "fail" : checked ? "success" : "skip"}`);
    }
    if (result.kind === "misdirected") return this.#connections.close(cx, link, "the client names another ensemble");
    const ids = result.kind === "ok" ? mergeIds(link.ids, result.add) : undefined;
    const accepted = ids !== undefined && lengthOf(ids) <= CLIENT_IDS_LENGTH;
    if (accepted) link.ids = ids;
    const err = accepted ? Code.OK : Code.AUTHFAILED;
    this.#answer(cx, link, xid, err);
    if (err === Code.OK) return;
    this.#stats.authFailed++;
    cx.facts.log("warn", "authentication failed", { remote: link.remote, scheme: packet.scheme });
    this.#connections.close(cx, link, "authentication failed");
  }

  /** One step of a SASL exchange. Java: ZooKeeperServer.processSasl. */
  onSasl(cx: Context, link: ClientLink, xid: number, reader: Reader): void {
    // This happens only after the client has closed its socket, because held input is then parsed too.
    if (this.#pending.has(link)) return;
    const token = reader.buffer();
    if (reader.failed || token === null) return this.#connections.close(cx, link, "a SASL packet is malformed");
    const { sasl } = this.#config;
    // Without a JAAS section Apache answers with no token.
    if (sasl === undefined) return this.#answer(cx, link, xid, Code.OK, null);
    if (token.length > SASL_TOKEN_MAX) return this.#saslFailed(cx, link, xid, "the token is too long");
    if (link.sasl === null) return this.#saslFailed(cx, link, xid, "the exchange is over");
    const step = (link.sasl ??= new SaslDriver(sasl(token))).step(cx.now, token);
    if (step !== undefined) return this.#answerSasl(cx, link, xid, step);
    this.#pending.set(link, xid);
    link.holds |= Hold.login;
  }

  deadline(): Millis {
    let at = Infinity;
    for (const link of this.#pending.keys()) at = Math.min(at, link.sasl!.pollAt);
    return at;
  }

  onDeadline(cx: Context): void {
    for (const [link, xid] of this.#pending) {
      if (link.phase === "closing") this.forget(link);
      else if (link.sasl!.pollAt <= cx.now) this.#poll(cx, link, xid);
    }
  }

  /** The connection is closing or has closed. */
  forget(link: ClientLink): void {
    this.#pending.delete(link);
    link.sasl?.dispose();
  }

  #poll(cx: Context, link: ClientLink, xid: number): void {
    const step = link.sasl!.step(cx.now);
    if (step === undefined) return;
    this.#pending.delete(link);
    this.#answerSasl(cx, link, xid, step);
    this.#connections.release(cx, link, Hold.login);
  }

  #answerSasl(cx: Context, link: ClientLink, xid: number, step: Uint8Array | SaslResult): void {
    if (!("ok" in step)) return this.#answer(cx, link, xid, Code.OK, step);
    link.sasl = null;
    if (!step.ok) return this.#saslFailed(cx, link, xid, step.reason);
    const { user, token: last = null } = step;
    const asSuper = this.#config.saslSuperUsers?.includes(user) ? [{ scheme: SUPER_SCHEME, id: "" }] : [];
    link.ids = mergeIds(link.ids, [{ scheme: "sasl", id: user }, ...asSuper]);
    this.#answer(cx, link, xid, Code.OK, last);
  }

  #saslFailed(cx: Context, link: ClientLink, xid: number, reason: string): void {
    this.#stats.authFailed++;
    cx.facts.log("warn", "authentication failed", { remote: link.remote, scheme: "sasl", reason });
    const required = this.#config.enforcedSchemes.includes("sasl");
    if (this.#config.allowSaslFailedClients && !required) return this.#answer(cx, link, xid, Code.OK, null);
    this.#answer(cx, link, xid, required ? Code.SESSIONCLOSEDREQUIRESASLAUTH : Code.AUTHFAILED, null);
    this.#connections.close(cx, link, "authentication failed");
  }

  /** Not counted as the connection's last operation in `cons`. */
  #answer(cx: Context, link: ClientLink, xid: number, err: number, saslToken?: Uint8Array | null): void {
    const w = this.#replies.begin(cx, link.conn, xid, ZXID_ZERO, err);
    if (saslToken !== undefined) w.buffer(saslToken);
    this.#replies.end();
    link.packetsSent++;
  }

  verify(audit: Audit, links: ReadonlySet<ClientLink>): void {
    for (const link of this.#pending.keys()) audit.holds(links.has(link), "a pending login has a connection");
    for (const link of links) {
      if (link.phase !== "closing")
        audit.equal("whether a connection is held for its login", link.isHeldFor(Hold.login), this.#pending.has(link));
    }
  }
}

function lengthOf(ids: readonly Id[]): number {
  return ids.reduce((length, { scheme, id }) => length + scheme.length + id.length, 0);
}
