/** Checks the client's option `tls`, so that a mistake in it is not reported as a server that cannot be reached. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import tls from "node:tls";
import { warnOfUnknownOptions } from "../../core/base/options.ts";
import { warnOnce } from "../../core/base/warnings.ts";
import { badArguments } from "../../core/client/errors.ts";
import { detailOf } from "../host/connection.ts";

/** The options of Node's `tls.connect`, except the destination. */
export type ClientTlsOptions = Omit<tls.ConnectionOptions, "host" | "port" | "path" | "socket" | "lookup">;
export type TlsSource = ClientTlsOptions | true | (() => ClientTlsOptions);

/** What `tls.connect` reads, for itself, its context and its socket. The client replaces `host`, `port` and `lookup`. */
const TLS_NAMES = `ca cert key pfx passphrase crl servername checkServerIdentity rejectUnauthorized secureContext minVersion
  maxVersion ciphers sigalgs ecdhCurve dhparam minDHSize honorCipherOrder secureOptions secureProtocol allowPartialTrustChain
  certificateCompression clientCertEngine privateKeyEngine privateKeyIdentifier session sessionIdContext sessionTimeout
  ticketKeys ALPNProtocols ALPNCallback SNICallback pskCallback requestCert requestOCSP enableTrace timeout signal
  highWaterMark allowHalfOpen onread keepAlive keepAliveInitialDelay noDelay localAddress localPort family hints
  autoSelectFamily autoSelectFamilyAttemptTimeout blockList path socket`;
const TLS_OPTIONS = Object.fromEntries(TLS_NAMES.split(/\s+/).map((name) => [name, true]));

const NO_PEM = "holds no PEM text; pass the contents of a PEM file, not its name";
const MISMATCH = "tls.key does not belong to the first certificate in tls.cert";

/**
 * Returns a function that gives the options for each connection. The first ones are read at once, unless `isLazy`. Both
 * throw `BADARGUMENTS`.
 */
export function tlsOptionsFrom(source: TlsSource, isLazy: boolean): () => ClientTlsOptions {
  const first = isLazy ? [] : [read(source)];
  return () => first.pop() ?? read(source);
}

function read(source: TlsSource): ClientTlsOptions {
  const given = typeof source === "function" ? blaming("the function tls has thrown", source) : source;
  if (given instanceof Promise) given.catch(() => {});
  if (typeof source === "function" && (typeof given !== "object" || given === null || "then" in given))
    throw badArguments("the function tls must return an object of options, and cannot be async");
  warnOfUnknownOptions<object>("tls", given === true ? {} : given, TLS_OPTIONS);
  const options = { ...(given as ClientTlsOptions) };
  // Node would let undefined replace its default.
  options.checkServerIdentity ??= tls.checkServerIdentity;
  for (const name of ["passphrase", "servername"] as const)
    if (options[name] && typeof options[name] !== "string") throw badArguments(`tls.${name} must be a string`);
  return { ...options, secureContext: options.secureContext ?? contextOf(options) };
}

/** What only some servers would refuse gets a warning. No message has a value, which may be a key. */
function contextOf(options: ClientTlsOptions): tls.SecureContext {
  const { ca, cert, key, pfx, passphrase } = options;
  for (const name of ["key", "cert", "crl"] as const)
    if (listOf(options[name]).some(lacksPem)) throw badArguments(`tls.${name} ${NO_PEM}`);
  if (listOf(ca).some(lacksCertificate)) {
    const flaw = listOf(ca).some(lacksPem) ? NO_PEM : "holds no readable certificate";
    const verifies = options.rejectUnauthorized ?? process.env["NODE_TLS_REJECT_UNAUTHORIZED"] !== "0";
    if (verifies && !pfx && listOf(ca).every(lacksCertificate)) throw badArguments(`tls.ca ${flaw}`);
    warnOnce(`An entry of tls.ca ${flaw}.`);
  }
  if (typeof pfx === "string" && pfx) throw badArguments("tls.pfx must be a Buffer with a file's contents");
  const locked = `is unusable, or tls.passphrase is ${passphrase ? "wrong" : "missing"}`;
  const leaves = listOf(cert).map((one) => blaming("tls.cert is unusable", () => new X509Certificate(one as Buffer)));
  const secrets = (listOf(key) as Partial<tls.KeyObject>[]).map((one) =>
    blaming(`tls.key ${locked}`, () =>
      createPrivateKey({ key: one.pem ?? (one as Buffer), passphrase: one.passphrase ?? passphrase ?? "" }),
    ),
  );
  const matches = leaves.flatMap((leaf) => secrets.map((secret) => leaf.checkPrivateKey(secret)));
  if (matches.length > 0 && !matches.includes(true)) throw badArguments(MISMATCH);
  for (const { validTo } of leaves)
    if (Date.parse(validTo) < Date.now()) warnOnce(`tls.cert has expired on ${validTo}.`);
  if (!cert !== !key && !pfx && !options.privateKeyEngine)
    warnOnce("tls.cert and tls.key have no effect without each other.");
  return blaming(pfx ? `tls.pfx ${locked}` : "tls is unusable", () =>
    tls.createSecureContext({ ciphers: tls.DEFAULT_CIPHERS, ...options }),
  );
}

function blaming<T>(what: string, f: () => T): T {
  try {
    return f();
  } catch (cause) {
    throw Object.assign(badArguments(`${what}: ${cause instanceof Error ? detailOf(cause) : String(cause)}`), {
      cause,
    });
  }
}

function listOf(value: unknown): unknown[] {
  return [value].flat().filter(Boolean);
}

function isText(value: unknown): value is string | Buffer {
  return (typeof value === "string" && value !== "") || Buffer.isBuffer(value);
}

function lacksCertificate(value: unknown): boolean {
  try {
    if (isText(value)) void new X509Certificate(value);
    return lacksPem(value);
  } catch {
    return true;
  }
}

function lacksPem(value: unknown): boolean {
  return isText(value) && !value.includes("-----BEGIN ");
}
