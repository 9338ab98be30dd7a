/**
 * Kerberos logins for servers and clients. The exchanges run in a helper process, so that no call blocks this one. If the
 * KDC does not answer, only logins that need a new ticket wait. A member gives one up after `syncLimit` ticks, and tries
 * again. Accepting a login never contacts the KDC.
 */
import type { Address } from "../../core/actor.ts";
import type { SaslAcceptor, SaslInitiator } from "../../core/protocol/sasl.ts";
import { splitAddress } from "../host/tcp.ts";
import { runInHelper } from "./helper.ts";
import { idOf, parsePrincipal } from "./principals.ts";
import type { Naming } from "./principals.ts";
import type { KerberosLogin } from "./gssapi-exchanges.ts";

export function kerberosAcceptor(login: KerberosLogin, naming: Naming): SaslAcceptor {
  return function* (first) {
    const result = yield* runInHelper({ login }, first);
    if (!result.ok) return result;
    const { user, defaultRealm = "" } = result;
    try {
      return { ok: true, user: idOf(user, defaultRealm, naming), host: parsePrincipal(user).host ?? "" };
    } catch (error) {
      return { ok: false, reason: (error as Error).message };
    }
  };
}

/** `_HOST` in `service` stands for the server's name as it was dialled. */
export function kerberosInitiator({ principal, keyTab, ticketCache }: KerberosLogin, service: string): SaslInitiator {
  return (server) =>
    runInHelper({
      login: { principal, keyTab, ticketCache },
      target: service.replace("_HOST", splitAddress(server as Address).host.toLowerCase()),
    });
}
