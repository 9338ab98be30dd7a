/** Tests DIGEST-MD5 logins of clients against RFC 2831, and that peers without a login are refused. */
import { md5 } from "@noble/hashes/legacy.js";
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { PacketType } from "../../../core/protocol/quorum-packets.ts";
import type { ProbeConnection } from "../connection.ts";
import { DELIVERY } from "../connection.ts";
import { SASL_USER } from "../../scenario/credentials.ts";
import { expectEqual } from "../expect.ts";
import type { Field } from "../jute.ts";
import { jute, sized } from "../jute.ts";
import { ballot, packet } from "./peer-wire.ts";
import type { Testbed } from "./testbed.ts";
import { SYNC_TIME } from "./testbed.ts";

const MISTAKES = [
  { username: "absent" },
  { realm: "other" },
  { nonce: "0" },
  { qop: "auth-conf" },
  { "digest-uri": "zookeeper/other" },
];
const hex = (text: string, prefix: Field = []): string => md5(jute(prefix, encodeUtf8(text))).toHex();

/** The part that Apache's server passes too. */
export function probeSaslLogins(bed: Testbed): void {
  login(bed, {}, "", true);
  for (const mistake of MISTAKES) login(bed, mistake, "", false);
  for (const suffix of ["0", ",qop=auth", ',a="b', `,a=${"b".repeat(4096)}`]) login(bed, {}, suffix, false);
  // A client that tries to reuse an earlier login gets a new challenge (RFC 2831, 2.2.2).
  login(bed, {}, "", true, "username=carol");
}

export function probeSasl(bed: Testbed): void {
  probeSaslLogins(bed);
  // Java's SASL accepts these two.
  login(bed, { nc: "00000002" }, "", false);
  login(bed, {}, ",a", false);
  if (!bed.hasQuorumSasl) return;
  bed.server = bed.leader;
  const open = (port: "quorum" | "election", bytes: Field): ProbeConnection =>
    bed.host.connect(bed.server, port).sendBytes(jute(bytes));
  const observerInfo = packet(PacketType.observerInfo, 0, [77n, 0x10000, 0n]);
  open("quorum", observerInfo).expectClosed("a learner without a login", DELIVERY);
  const vote = sized(ballot({ leader: 99, zxid: 0, epoch: 0, round: 1 }), 1);
  open("election", [99n, vote]).expectClosed("a voter without a login", DELIVERY);
  open("election", -5n).expectClosed("a malformed greeting", DELIVERY);
  const silent = Array.from({ length: 65 }, () => open("quorum", 0));
  silent[0]!.expectClosed("64 more unauthenticated connections", DELIVERY);
  silent[1]!.expectSilence("63 more unauthenticated connections");
  bed.expectClosedWithin("the end of an unfinished login", SYNC_TIME - 2 * DELIVERY, SYNC_TIME, silent[64]!);
}

/** The proof is right for the fields as sent, so only the mistake can make the login fail. */
function login(bed: Testbed, mistake: object, suffix: string, isValid: boolean, first = ""): void {
  const client = bed.session();
  const challenge = client.callRaw(OpCode.sasl, first).string() ?? "";
  const offered = challenge.split('"')[3];
  expectEqual("the challenge", challenge, `realm="zk-sasl-md5",nonce="${offered}",charset=utf-8,algorithm=md5-sess`);
  const fields = {
    username: SASL_USER,
    realm: "zk-sasl-md5",
    nonce: offered!,
    cnonce: 'a,"b',
    nc: "00000001",
    qop: "auth",
    "digest-uri": "zookeeper/zk-sasl-md5",
    ...mistake,
  };
  const { username, realm, nonce, cnonce } = fields;
  const password = md5(encodeUtf8(`${username}:${realm}:${username === SASL_USER ? "secret" : ""}`));
  const secret = hex(`:${nonce}:${cnonce}`, password);
  const proof = (method: string): string =>
    hex(`${secret}:${nonce}:00000001:${cnonce}:auth:${hex(`${method}:${fields["digest-uri"]}`)}`);
  const pairs = Object.entries(fields).map(([key, value]) => `${key}=${JSON.stringify(value)}`);
  const response = `${pairs.join(", ")},response=${proof("AUTHENTICATE")}${suffix}`;
  const reply = client.callRaw(OpCode.sasl, response, isValid ? Code.OK : Code.AUTHFAILED);
  expectEqual("the server's proof", reply.string(), isValid ? `rspauth=${proof("")}` : null);
}
