import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import { quantile, Summary } from "../../../core/pipeline/summary.ts";
import { acceptDigest, initiateDigest } from "../../../core/protocol/digest-md5.ts";
import { DIGEST_TOOLS } from "../../../net/sasl/digest-tools.ts";
import { parseJaas } from "../../../net/sasl/jaas.ts";
import { idOf, parseNameRules } from "../../../net/sasl/principals.ts";

test("DIGEST-MD5 computes the example of RFC 2831, and checks the server's proof", () => {
  for (const [rspauth, ok] of [
    ["ea40f60335c427b5527b84dbabcdfffd", true],
    ["", false],
  ] as const) {
    const exchange = initiateDigest(
      "imap/elwood.innosoft.com",
      { username: "chris", password: "secret" },
      { ...DIGEST_TOOLS, nonce: () => "OA6MHXh6VqTrRk" },
    );
    exchange.next();
    const response = exchange.next(Buffer.from('realm="elwood.innosoft.com",nonce="OA6MG9tEQGm2hh",qop="auth"')).value;
    expect(Buffer.from(response as Uint8Array).toString()).toContain("response=d388dad90d4bbd760a152321f2143af7");
    expect(exchange.next(Buffer.from(`rspauth=${rspauth}`)).value).toMatchObject({ ok });
  }
});

test("DIGEST-MD5: a login that asks for another authorization id gets only its own", () => {
  const md5 = (...parts: (string | Buffer)[]): Buffer =>
    parts.reduce((hash, part) => hash.update(part), createHash("md5")).digest();
  const hex = (...parts: (string | Buffer)[]): string => md5(...parts).toString("hex");
  const exchange = acceptDigest("zk/h", new Map([["bob", "secret"]]), { ...DIGEST_TOOLS, nonce: () => "n" });
  exchange.next();
  const proof = hex(`${hex(md5("bob:h:secret"), ":n:c:super")}:n:00000001:c:auth:${hex("AUTHENTICATE:zk/h")}`);
  const fields = `username=bob,realm=h,nonce=n,cnonce=c,nc=00000001,digest-uri=zk/h,authzid=super,response=${proof}`;
  expect(exchange.next(Buffer.from(fields)).value).toMatchObject({ ok: true, user: "bob" });
});

test("JAAS: escapes and system properties in values are expanded, and errors name the line but not its text", () => {
  const jaas = parseJaas('A { m required a="x\\"//;y" b="${home}/k"; };', "f", new Map([["home", "/h"]]));
  expect([...jaas.get("A")![0]!.options.values()]).toEqual(['x"//;y', "/h/k"]);
  expect(() => parseJaas("A {\nm required p=my secret; };", "f")).toThrow(/^f:2: expected "="$/);
});

test("Kerberos principals are shortened only in the default realm or by an auth_to_local rule", () => {
  const short = { removeHost: true, removeRealm: true };
  const rules = parseNameRules("RULE:[2:$1@$0](.*@B)s/@.*/-b/ DEFAULT")!;
  expect([
    idOf("k/h@A", "A", {}),
    idOf("k/h@A", "A", short),
    idOf("k/h@B", "A", short),
    idOf("k/h@B", "A", { ...short, rules }),
  ]).toEqual(["k/h@A", "k", "k/h@B", "k-b"]);
});

test("metric quantiles are exact for values below 64, and within 3.2 % for larger ones", () => {
  const summary = new Summary();
  for (let value = 1; value <= 10_000; value++) summary.add(value);
  expect([0.005, 0.5, 0.99].map((q) => quantile(summary.buckets, q))).toEqual([50, 4992, 9728]);
});
