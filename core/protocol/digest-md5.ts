/** The SASL mechanism DIGEST-MD5 (RFC 2831) with qop=auth, as ZooKeeper uses it. */
import { decodeUtf8, encodeUtf8 } from "../jute/utf8.ts";
import { EMPTY_TOKEN } from "./sasl.ts";
import type { SaslExchange, SaslResult } from "./sasl.ts";

/** The `digest-uri`. Its second part is the realm. */
export const DigestService = {
  client: "zookeeper/zk-sasl-md5",
  quorum: "zookeeper-quorum/zk-quorum-sasl-md5",
} as const;

export interface DigestLogin {
  readonly username: string;
  readonly password: string;
}

/** From the caller: real nonces must be secure, simulated ones seeded, and the client has no dependencies. */
export interface DigestTools {
  readonly md5: (bytes: Uint8Array) => Uint8Array;
  readonly nonce: () => string;
}

type Directives = ReadonlyMap<string, string>;

/** RFC 2831, 2.1.2. */
const MESSAGE_BYTES_MAX = 4096;
const FIRST_USE = "00000001";

/** The client's first token is not read: it can only ask to reuse an earlier login, which is not offered (RFC 2831, 2.2.2). */
export function* acceptDigest(uri: string, passwords: ReadonlyMap<string, string>, tools: DigestTools): SaslExchange {
  const [realm, nonce] = [uri.split("/")[1]!, tools.nonce()];
  const fields = parseDirectives(
    yield encodeUtf8(`realm="${realm}",nonce="${nonce}",charset=utf-8,algorithm=md5-sess`),
  );
  const user = fields?.get("username");
  if (fields === undefined || user === undefined || !fields.has("cnonce")) return failure("malformed response");
  if (fields.get("nonce") !== nonce || fields.get("nc") !== FIRST_USE)
    return failure("the response is for another challenge");
  if (fields.get("digest-uri")?.toLowerCase() !== uri || fields.get("realm") !== realm)
    return failure("the response is for another service");
  if ((fields.get("qop") ?? "auth") !== "auth") return failure("only qop=auth is supported");
  const password = passwords.get(user);
  // Python's pure-sasl always hashes UTF-8. An unknown user costs the same work as a wrong password.
  for (const encode of [latin1IfPossible, encodeUtf8]) {
    const proof = proofs(tools, fields, password ?? "", encode);
    if (equalInConstantTime(proof.client, fields.get("response") ?? "") && password !== undefined) {
      return { ok: true, user, token: encodeUtf8(`rspauth=${proof.server}`) };
    }
  }
  return failure("unknown user or wrong password");
}

export function* initiateDigest(uri: string, { username, password }: DigestLogin, tools: DigestTools): SaslExchange {
  const challenge = parseDirectives(yield EMPTY_TOKEN);
  const nonce = challenge?.get("nonce");
  if (nonce === undefined) return failure("the server does not offer DIGEST-MD5");
  const fields = new Map(
    Object.entries({ username, realm: challenge!.get("realm") ?? "", nonce, cnonce: tools.nonce(), "digest-uri": uri }),
  );
  const proof = proofs(tools, fields, password, latin1IfPossible);
  const quoted = Array.from(fields, ([key, value]) => `${key}="${value.replace(/["\\]/g, "\\$&")}"`);
  const reply = parseDirectives(
    yield encodeUtf8(`charset=utf-8,${quoted.join(",")},nc=${FIRST_USE},qop=auth,response=${proof.client}`),
  );
  return equalInConstantTime(proof.server, reply?.get("rspauth") ?? "")
    ? { ok: true, user: username }
    : failure("the server did not prove that it knows the password");
}

/** `key=value` or `key="value"`, separated by commas. Undefined if malformed or if a key repeats. */
function parseDirectives(token: Uint8Array): Directives | undefined {
  if (token.length > MESSAGE_BYTES_MAX) return undefined;
  const text = decodeUtf8(token, 0, token.length);
  const directive = /[\s,]*([\w-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,"]+))\s*(?:,[\s,]*|$)/sy;
  const fields = new Map<string, string>();
  while (directive.lastIndex < text.length) {
    const match = directive.exec(text);
    if (match === null || fields.has(match[1]!.toLowerCase())) return undefined;
    fields.set(match[1]!.toLowerCase(), match[3] ?? match[2]!.replace(/\\(.)/gs, "$1"));
  }
  return fields;
}

/** RFC 2831, 2.1.2.1 and 2.1.3. */
function proofs(
  { md5 }: DigestTools,
  fields: Directives,
  password: string,
  encode: (text: string) => Uint8Array,
): { client: string; server: string } {
  const { username, realm, nonce, cnonce, authzid, "digest-uri": uri } = Object.fromEntries(fields);
  const hex = (text: string): string => md5(encodeUtf8(text)).toHex();
  const secret = md5(concatBytes(encode(`${username}:`), encode(`${realm}:`), encode(password)));
  const session = md5(
    concatBytes(secret, encodeUtf8(`:${nonce}:${cnonce}${authzid === undefined ? "" : `:${authzid}`}`)),
  ).toHex();
  const proof = (method: string): string =>
    hex(`${session}:${nonce}:${FIRST_USE}:${cnonce}:auth:${hex(`${method}:${uri}`)}`);
  return { client: proof("AUTHENTICATE"), server: proof("") };
}

function concatBytes(...parts: Uint8Array[]): Uint8Array {
  return Uint8Array.from(parts.flatMap((part) => [...part]));
}

function latin1IfPossible(text: string): Uint8Array {
  return /[\u0100-\uffff]/.test(text) ? encodeUtf8(text) : Uint8Array.from(text, (c) => c.charCodeAt(0));
}

function equalInConstantTime(expected: string, given: string): boolean {
  let difference = expected.length ^ given.length;
  for (let i = 0; i < expected.length; i++) difference |= expected.charCodeAt(i) ^ given.charCodeAt(i);
  return difference === 0;
}

function failure(reason: string): SaslResult {
  return { ok: false, reason };
}
