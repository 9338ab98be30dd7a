/** The SASL mechanism GSSAPI (RFC 4752), without a security layer, as ZooKeeper uses it. Every step blocks. */
import { EMPTY_TOKEN } from "../../core/protocol/sasl.ts";
import type { SaslResult } from "../../core/protocol/sasl.ts";
import { defaultRealm, GssContext } from "./gssapi.ts";

/** Options of Java's Krb5LoginModule. Without any, the ticket of `kinit` is used. */
export interface KerberosLogin {
  /** The principal to log in as. */
  readonly principal?: string | undefined;
  /** The path of a keytab with its key. */
  readonly keyTab?: string | undefined;
  /** The path of a credentials cache. */
  readonly ticketCache?: string | undefined;
}

/** One side of an exchange. */
export interface GssRole {
  readonly login: KerberosLogin;
  /** The service principal to log in to. Undefined on the accepting side. */
  readonly target?: string;
}
/** `user` is the client's whole principal. The accepting side adds its default realm. */
export type GssResult = SaslResult & { readonly defaultRealm?: string };
export type GssExchange = Generator<Uint8Array, GssResult, Uint8Array>;

const NO_SECURITY_LAYER = Uint8Array.of(1, 0, 0, 0);

/** Throws if the library or the key is missing. Does not contact the KDC. */
export function checkKeyTab(login: KerberosLogin): void {
  const gss = new GssContext();
  try {
    acquireKey(gss, login);
  } finally {
    gss.dispose();
  }
}

/** `first` is the client's first token, on the accepting side. */
export function* gssExchange({ login, target }: GssRole, first: Uint8Array): GssExchange {
  let gss: GssContext | undefined;
  try {
    gss = new GssContext();
    return yield* target === undefined ? accept(gss, login, first) : initiate(gss, login, target);
  } catch (error) {
    return { ok: false, reason: (error as Error).message };
  } finally {
    gss?.dispose();
  }
}

function acquireKey(gss: GssContext, { principal, keyTab }: KerberosLogin): void {
  gss.acquire("accept", principal === "*" ? undefined : principal, { keytab: keyTab });
}

function* accept(gss: GssContext, login: KerberosLogin, first: Uint8Array): GssExchange {
  if (first.length === 0) throw new Error("the client did not start a GSSAPI exchange");
  acquireKey(gss, login);
  let token = gss.accept(first);
  while (!gss.established) token = gss.accept(yield token);
  if (token.length > 0) yield token;
  const choice = gss.unwrap(yield gss.wrap(NO_SECURITY_LAYER));
  if (choice[0] !== NO_SECURITY_LAYER[0]) throw new Error("the client asks for a security layer");
  return { ok: true, user: gss.clientPrincipal(), defaultRealm: defaultRealm() };
}

function* initiate(gss: GssContext, { principal, keyTab, ticketCache }: KerberosLogin, target: string): GssExchange {
  // With a keytab the library gets and renews tickets by itself. Each target runs in its own thread, so it gets its own
  // cache.
  const store =
    keyTab === undefined
      ? { ccache: ticketCache }
      : { client_keytab: keyTab, ccache: `MEMORY:${principal}:${keyTab}:${target}` };
  gss.acquire("initiate", principal, store);
  let token = EMPTY_TOKEN;
  while (!gss.established) token = yield gss.initiate(target, token);
  if (((gss.unwrap(token)[0] ?? 0) & NO_SECURITY_LAYER[0]!) === 0)
    throw new Error("the server demands a security layer");
  yield gss.wrap(NO_SECURITY_LAYER);
  return { ok: true, user: gss.clientPrincipal() };
}
