/** Probes (scripted test clients) of logins, ACLs and the audit log. */
import { encodeUtf8 } from "../../core/jute/utf8.ts";
import { Code } from "../../core/protocol/codes.ts";
import { Perms } from "../../core/protocol/data.ts";
import { DigestService } from "../../core/protocol/digest-md5.ts";
import { writeAuthPacket } from "../../core/protocol/headers.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { writeCreateRequest } from "../../core/protocol/requests.ts";
import { pick } from "../base/random.ts";
import { ENSEMBLE_NAME, SASL_USER, seededSasl, SUPER_USER } from "../scenario/credentials.ts";
import type { ProbeContext } from "./probe.ts";
import type { ProbeConnection } from "./connection.ts";
import { expectEqual } from "./expect.ts";

/** As `scheme:id`. None of them matches a probe's connection. */
const VALID_IDS = [
  "ip:10.1.2.3",
  "ip:10.0.0.0/8",
  "ip:2001:db8::1",
  "ip:2001:db8::/32",
  "ip:1:2:3:4:5:6:7:8",
  "digest:dave:hash",
  "sasl:dave/host@REALM",
  "x509:CN=dave, O=Example",
  'x509:CN="a,b"+OU=c',
  "x509:CN=a\\,b",
];
const INVALID_IDS = [
  "ip:10.1.2",
  "ip:10.1.2.256",
  "ip:10.0.0.0/33",
  "ip:1::2::3",
  "ip:::1/129",
  "digest:dave",
  "sasl:a@b@c",
  "x509:dave",
  "world:dave",
  "ensemble:a",
  "unknown:a",
  "auth:",
];

export function acls({ connect, prng, path: prefix, config }: ProbeContext): void {
  const client = connect().handshake();
  const created: string[] = [];
  for (const [i, entry] of [...VALID_IDS, ...INVALID_IDS].entries()) {
    if (prng.chance(1, 2)) continue;
    const [path, colon, isValid] = [`${prefix}-${i}`, entry.indexOf(":"), i < VALID_IDS.length];
    const one = { perms: Perms.ALL, scheme: entry.slice(0, colon), id: entry.slice(colon + 1) };
    client.sendRaw(OpCode.create, (w) => writeCreateRequest(w, { path, data: null, acl: [one, one], flags: 0 }));
    client.expectReply(`a create with the ACL ${entry}`, isValid ? Code.OK : Code.INVALIDACL);
    if (isValid) created.push(path);
  }
  for (const path of created) client.call({ op: "getData", path }, config.skipAcl ? Code.OK : Code.NOAUTH);
  client.call({ op: "addAuth", user: SUPER_USER });
  for (const path of created)
    expectEqual("ACL entries without duplicates", client.call({ op: "getACL", path }).int(), 1);
  client.closeSession();
}

export function sendAuth(client: ProbeConnection, scheme: string, text: string): ProbeConnection {
  return client.sendRaw(OpCode.auth, (w) => writeAuthPacket(w, { type: 0, scheme, auth: encodeUtf8(text) }));
}

export function saslLogin(client: ProbeConnection, seed: number, wrongPassword?: string): void {
  const exchange = seededSasl(DigestService.client, seed, wrongPassword).initiate();
  let step = exchange.next();
  for (let round = 0; !step.done; round++) {
    const token = step.value;
    const expected = round > 0 && wrongPassword !== undefined ? Code.AUTHFAILED : Code.OK;
    const r = client.sendRaw(OpCode.sasl, (w) => w.buffer(token)).expectReply("a SASL token", expected);
    step = exchange.next(r.buffer() ?? new Uint8Array(0));
  }
  expectEqual("the success of a SASL login", step.value.ok, wrongPassword === undefined);
}

/** A login gives access on its own connection only, and a failed one ends the connection. */
export function logins({ connect, host, prng, path, config }: ProbeContext): void {
  const client = connect().handshake();
  sendAuth(client, "ensemble", ENSEMBLE_NAME).expectReply("the ensemble's name");
  sendAuth(client, "ip", "").expectReply("the ip scheme");
  saslLogin(client, prng.next());
  const r = client.call({ op: "whoAmI" });
  const ids = Array.from({ length: r.int() }, () => `${r.string()}:${r.string()}`);
  expectEqual("whoAmI", ids.sort().join(), `ip:${host.process.name},sasl:${SASL_USER}`);
  client.call({ op: "create", path, acl: "creator" });
  client.call({ op: "setData", path });
  const anonymous = connect().resume(client);
  anonymous.call({ op: "setData", path }, config.skipAcl ? Code.OK : Code.NOAUTH);
  const failure = pick(prng, ["password", "password", "ensemble", "x509", "sasl", "unknown"]);
  if (failure === "password") saslLogin(anonymous, prng.next(), "wrong");
  else if (failure === "ensemble") sendAuth(anonymous, failure, "another");
  else sendAuth(anonymous, failure, "a").expectReply(`an auth packet for ${failure}`, Code.AUTHFAILED);
  anonymous.expectClosed(`a failed login (${failure})`);
  connect().resume(client).closeSession();
}

/** Each write is audited once, with its result. */
export function auditLog({ connect, path, audit }: ProbeContext): void {
  const client = connect().handshake();
  client.call({ op: "addAuth", user: "alice" });
  client.call({ op: "create", path });
  client.call({ op: "setData", path, version: 7 }, Code.BADVERSION);
  client.call({ op: "setACL", path, acl: "alice" });
  client.call({
    op: "multi",
    ops: [
      { op: "check", path },
      { op: "delete", path },
    ],
  });
  client.closeSession();
  const who = `session=0x${client.session.sessionId.toString(16)} user=probe,alice ip=probe`;
  const expected = [
    `${who} operation=create znode=${path} znode_type=persistent result=success`,
    `${who} operation=setData znode=${path} result=failure`,
    `${who} operation=setAcl znode=${path} acl=digest:alice:x:cdrwa result=success`,
    `${who} operation=delete znode=${path} result=success`,
  ];
  const found = audit.filter((event) => event.includes(`${path}\t`));
  expectEqual("the audit log", found.join("; ").replaceAll("\t", " "), expected.join("; "));
}
