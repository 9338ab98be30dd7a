/** Fuzzes what operators and peers supply: a mutated valid input is accepted or refused, and nothing else is thrown. */
import fs from "node:fs";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { expect, test } from "vitest";
import { NO_FACTS } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import { DEFAULT_SERVER_CONFIG as CONFIG } from "../../core/config.ts";
import { Outbox } from "../../core/outbox.ts";
import { acceptDigest, DigestService, initiateDigest } from "../../core/protocol/digest-md5.ts";
import { Handshake } from "../../core/server/quorum-auth/handshake.ts";
import { emptyTree } from "../../core/storage/snapshot/empty-tree.ts";
import { decodeImage, encodeImage } from "../../net/backup/image.ts";
import { parseConfig } from "../../net/config/file.ts";
import { DIGEST_TOOLS } from "../../net/sasl/digest-tools.ts";
import { parseJaas } from "../../net/sasl/jaas.ts";
import { parseNameRules } from "../../net/sasl/principals.ts";
import { StartError } from "../../net/system/start-error.ts";
import { decryptJksKey, readJks } from "../../net/tls/jks.ts";
import { readPkcs12Certificates } from "../../net/tls/pkcs12.ts";
import { mutate } from "../campaigns/fuzz/mutate.ts";
import { ADMIN, certificate, JAAS, PROMETHEUS } from "./site.ts";

/** `accepts` must hold for `valid`, and fail for some mutation. */
async function fuzz(valid: string | Uint8Array, accepts: (bytes: Buffer) => unknown, rounds = 3000) {
  const [prng, original] = [new Prng(1), new Uint8Array(Buffer.from(valid))];
  expect(await accepts(Buffer.from(original))).toBeTruthy();
  let refused = 0;
  for (let i = 0; i < rounds; i++) {
    try {
      if (!(await accepts(Buffer.from(mutate(prng, original.slice(), original))))) refused++;
    } catch (error) {
      if (!(error instanceof StartError)) throw error;
      expect(error.message).not.toContain("hunter");
      refused++;
    }
  }
  expect(refused).toBeGreaterThan(0);
}

const FILE = ["dataDir=/nowhere", "clientPort=0", ...ADMIN, ...PROMETHEUS].join("\n");

test("fuzzed zoo.cfg is parsed or cleanly refused", () => fuzz(FILE, (bytes) => parseConfig(String(bytes), "f"), 1000));
test("fuzzed JVMFLAGS are parsed or cleanly refused", () =>
  fuzz(
    '-Djute.maxbuffer=0x10 -Dzookeeper.ssl.clientAuth="need"',
    (bytes) => parseConfig(FILE, "f", undefined, { env: { JVMFLAGS: String(bytes) } }),
    1000,
  ));
test("fuzzed JAAS files are parsed or cleanly refused", () => fuzz(JAAS, (bytes) => parseJaas(String(bytes), "f")));
test("fuzzed auth_to_local rules are parsed or cleanly refused", () =>
  fuzz("RULE:[2:$1@$0](.*@B)s/@.*//g DEFAULT", (bytes) => parseNameRules(String(bytes))));
test("fuzzed JKS key stores are parsed or cleanly refused", () =>
  fuzz(fs.readFileSync(certificate("server.jks")), (bytes) => {
    const entries = readJks(bytes, undefined);
    return typeof entries !== "string" && entries[0]?.key && decryptJksKey(entries[0].key, "secret");
  }));
test("fuzzed PKCS12 key stores are parsed or cleanly refused", () =>
  fuzz(
    fs.readFileSync(certificate("unmarked.p12")),
    (bytes) => readPkcs12Certificates(bytes, "secret").kind === "certificates",
    1000,
  ));
test("fuzzed snapshot uploads are parsed or cleanly refused", async () => {
  const valid = await buffer(encodeImage({ tree: emptyTree(CONFIG), sessions: new Map() }, CONFIG));
  await fuzz(valid, async (bytes) => typeof (await decodeImage(Readable.from([bytes]), CONFIG)) !== "string", 1000);
});
test("fuzzed quorum packets with DIGEST-MD5 responses are parsed or cleanly refused", () => {
  const tools = { ...DIGEST_TOOLS, nonce: () => "n" };
  const client = initiateDigest(DigestService.quorum, { username: "u", password: "p" }, tools);
  const tokens = [
    client.next().value,
    client.next(Buffer.from('realm="zk-quorum-sasl-md5",nonce="n"')).value,
  ] as Uint8Array[];
  const packets = tokens.flatMap((token) => [
    Buffer.from(`5f2435013501edcc${token.length.toString(16).padStart(16, "0")}`, "hex"),
    token,
  ]);
  const cx = new Outbox(NO_FACTS, () => 0);
  const admits = (bytes: Buffer, password: string) => {
    cx.begin(0, 0);
    const handshake = new Handshake(cx.nextConn());
    handshake.input.accept(bytes);
    const result = handshake.accept(cx, () => acceptDigest(DigestService.quorum, new Map([["u", password]]), tools));
    cx.discard();
    return result?.ok;
  };
  return fuzz(Buffer.concat(packets), (bytes) => {
    expect(admits(bytes, "other")).toBeFalsy();
    return admits(bytes, "p");
  });
});
