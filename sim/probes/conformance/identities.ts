/** Checks which IP addresses, certificates and logins an ACL admits. */
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { Perms } from "../../../core/protocol/data.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { pick } from "../../base/random.ts";
import { saslLogin, sendAuth } from "../access.ts";
import type { ProbeConnection } from "../connection.ts";
import { ENSEMBLE_NAME, SASL_USER } from "../../scenario/credentials.ts";
import { expectBytes } from "../expect.ts";
import { jute, restOf } from "../jute.ts";
import type { Testbed } from "./testbed.ts";

type Outcome = "admits" | "denies" | "invalid";
const SUBJECT = "CN=erin+OU=a,O=Example";
const NAMES: Readonly<Record<Outcome, readonly string[]>> = {
  admits: [SUBJECT, " cn = erin + ou=a ; O=Example "],
  denies: [
    "",
    "CN=erin,OU=a,O=Example",
    "CN=Erin+OU=a,O=Example",
    "CN=erin+OU=a,OU=Example",
    'CN="a\\"b" ,UID=c',
    "OID.2.5.44=#0c014B, 1.2=#0500",
    `1.2=#0c8180${"41".repeat(128)}`,
    "SERIALNUMBER=\\<\\ ",
  ],
  invalid: [
    "XY=a",
    "CN=a,",
    "CN=a\\",
    "CN=a<b",
    'CN="a',
    'CN="a"b',
    "CN=#0",
    "1.2=#00",
    "1.2=#0500 ,CN=a",
    "1.2=#0c0241",
    "1.2=#0c014141",
    "CN=#0ax",
    "CN=#x#0a",
    "3.1=a",
    "1=a",
    "x1.2=a",
    "1.2x=a",
  ],
};
const INVALID_RANGES = [
  "1.2.3.4.5",
  "1.2.3.x4",
  "1.2.3.4x",
  "1.2.3.4/",
  "1:2:3:4:5:6:7",
  "1:2:3:4::5:6:7:8",
  "12345::",
  "g::1",
  "::1g",
];

/** The digests of `super:test`. */
const DIGESTS = [
  ["SHA-256", "wjySwxg860UATFtciuZ1lpzrCHrPeov6SPu/ZD56uig="],
  ["SHA-512", "cMAGk13FCMtJkaVQImGEKhjqoGELCiVjYdIhiD8stB1FnIpdGeFvKwAHh5mf4tUYmBR2ZY9181dZTXEHMlkVhg=="],
] as const;

export function probeIdentities(bed: Testbed): void {
  const [digestAlgorithm, digest] = pick(bed.prng, DIGESTS);
  const { auth } = bed.baseline;
  const { process } = bed.host;
  let client: ProbeConnection;
  const check = (scheme: string, id: string, outcome: Outcome): void => checkAcl(bed, client, scheme, id, outcome);
  const expectIds = (...ids: (readonly string[])[]): void =>
    expectBytes(`whoAmI for ${ids.join(" ")}`, restOf(client.call({ op: "whoAmI" })), jute(ids.length, ids));

  for (const length of [4, 16]) {
    const own = bed.prng.bytes(length);
    process.identity = {
      address: length === 16 ? `[${formatIp(own)}]` : pick(bed.prng, [formatIp(own), `[::ffff:${formatIp(own)}]`]),
    };
    client = bed.session();
    expectIds(["ip", formatIp(own)]);
    const bit = bed.prng.below(8 * length);
    const other = formatIp(own.map((byte, i) => (i === bit >> 3 ? byte ^ (0x80 >> (bit & 7)) : byte)));
    for (const id of [formatIp(own), `${formatIp(own)}/${8 * length}`, `${other}/${bit}`]) check("ip", id, "admits");
    for (const id of [other, `${other}/${bit + 1}`, length === 4 ? "::/0" : "0.0.0.0/0"]) check("ip", id, "denies");
  }
  process.identity = { address: "[2001:db8::12]", subject: SUBJECT };
  client = bed.session();
  for (const scheme of ["x509", "ensemble"]) sendAuth(client, scheme, "").expectReply(`an empty ${scheme} login`);
  for (let i = 0; i < 2; i++) sendAuth(client, "digest", "super:test").expectReply("a digest login");
  saslLogin(client, 1);
  expectIds(["ip", "2001:db8:0:0:0:0:0:12"], ["x509", SUBJECT], ["digest", "super"], ["sasl", SASL_USER]);
  check("ip", "2001:db8::0:0:0:0:12", "admits");
  for (const name of NAMES.admits) check("x509", name, "admits");
  probeAclIds(bed, client);
  client.callRaw(OpCode.sasl, "again", Code.AUTHFAILED);
  bed.session().callRaw(OpCode.auth, [0, "digest", null], Code.AUTHFAILED);
  sendAuth(bed.session(), "ensemble", ENSEMBLE_NAME).expectReply("the ensemble's name");
  sendAuth(bed.session(), "ensemble", "another").expectClosed("another ensemble's name");
  bed.expectMetrics({ auth_failed_count: 2, ensemble_auth_skip: 1, ensemble_auth_success: 1, ensemble_auth_fail: 1 });

  bed.restart({
    auth: {
      ...auth,
      digestAlgorithm,
      x509SuperUser: SUBJECT,
      saslSuperUsers: [SASL_USER],
      enforcedSchemes: ["sasl", "x509"],
    },
  });
  bed.session().call({ op: "create", path: "/secret", acl: "alice" });
  bed.session().call({ op: "getData", path: "/secret" });
  process.identity = { address: "10.0.0.1", subject: "CN=other" };
  sendAuth((client = bed.session()), "digest", "super:test").expectReply("a digest login");
  check("digest", `super:${digest}`, "admits");
  check("x509", SUBJECT, "denies");
  process.identity = undefined;
  client = bed.session();
  client.call({ op: "getData", path: "/" }, Code.SESSIONCLOSEDREQUIRESASLAUTH);
  client.expectClosed("a request without the enforced login");
  saslLogin((client = bed.session()), 2);
  client.call({ op: "getData", path: "/secret" });

  bed.restart({ auth: { ...DEFAULT_SERVER_CONFIG.auth, digestEnabled: false } });
  client = bed.session();
  for (const scheme of ["digest", "x509", "sasl"]) check(scheme, "CN=a:b", "invalid");
  expectBytes("the SASL token of a server without logins", restOf(client.callRaw(OpCode.sasl, "")), jute(null));
}

/** The part that needs no certificate and no particular address. Apache's server passes it too. */
export function probeAclIds(bed: Testbed, client: ProbeConnection = bed.session()): void {
  sendAuth(client, "digest", "super:test").expectReply("a digest login");
  checkAcl(bed, client, "digest", "super:D/InIHSb7yEEbrWz8b9l71RjZJU=", "admits");
  for (const id of ["other", "a@REALM"]) checkAcl(bed, client, "sasl", id, "denies");
  for (const id of ["a:b:c", "a:"]) checkAcl(bed, client, "digest", id, "invalid");
  for (const id of INVALID_RANGES) checkAcl(bed, client, "ip", id, "invalid");
  for (const outcome of ["denies", "invalid"] as const)
    for (const name of NAMES[outcome]) checkAcl(bed, client, "x509", name, outcome);
}

function checkAcl(bed: Testbed, client: ProbeConnection, scheme: string, id: string, outcome: Outcome): void {
  // The server caches the result for a long ACL, so it is checked twice.
  const others = Array.from({ length: bed.prng.chance(1, 10) ? 40 : 0 }, (_, i) => [Perms.ALL, "digest", `u${i}:x`]);
  const acl = [1 + others.length, Perms.READ, scheme, id, others];
  const path = client
    .callRaw(OpCode.create, ["/n", null, acl, 2], outcome === "invalid" ? Code.INVALIDACL : Code.OK)
    .string();
  if (path === null) return;
  for (const op of ["getData", "getACL"] as const)
    client.send({ op, path }).expectReply(`${op} under ${scheme}:${id}`, outcome === "admits" ? Code.OK : Code.NOAUTH);
  if (others.length > 0) client.call({ op: "setData", path }, Code.NOAUTH);
}

function formatIp(bytes: Uint8Array): string {
  if (bytes.length === 4) return bytes.join(".");
  return Array.from({ length: 8 }, (_, i) => (bytes[2 * i]! * 256 + bytes[2 * i + 1]!).toString(16)).join(":");
}
