/** Makes certificates without key identifiers, as `openssl x509 -req` did before OpenSSL 3.2. */
import { createHash, generateKeyPairSync, sign, X509Certificate } from "node:crypto";
import type { KeyPairKeyObjectResult } from "node:crypto";

export interface Issued {
  readonly name: string;
  readonly keys: KeyPairKeyObjectResult;
  readonly pem: string;
}
export interface Traits {
  readonly keys?: KeyPairKeyObjectResult;
  readonly isCa?: boolean;
  readonly pathLength?: number;
  readonly isExpired?: boolean;
  /** Milliseconds since 1970. */
  readonly expiresAt?: number;
  readonly onlyFor?: "codeSigning" | "serverAuth" | "clientAuth";
  /** The one IPv4 address that a CA may certify. */
  readonly permits?: string;
  /** Of a leaf. Default: 127.0.0.1. */
  readonly address?: string;
  /** Of a leaf, in place of its address. */
  readonly hosts?: readonly string[];
  /** Bytes of an extension without a meaning. */
  readonly padding?: number;
}

const hex = (text: string): Buffer => Buffer.from(text, "hex");
function der(tag: number, ...parts: Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const size = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 255];
  return Buffer.concat([Buffer.of(tag, ...size), content]);
}
const sequence = (...parts: Buffer[]): Buffer => der(0x30, ...parts);
const oid = (id: string): Buffer => der(6, hex(id));
const extension = (id: string, value: Buffer): Buffer => sequence(oid(id), der(4, value));
const commonName = (name: string): Buffer => sequence(der(0x31, sequence(oid("550403"), der(12, Buffer.from(name)))));
const ip = (address: string, mask = ""): Buffer => der(0x87, Buffer.from(address.split(".").map(Number)), hex(mask));
const time = (at: number): Buffer => der(0x18, Buffer.from(new Date(at).toISOString().replace(/[-:T]|\.\d+/g, "")));
const ECDSA_SHA256 = sequence(oid("2a8648ce3d040302"));
const USAGES = { serverAuth: "01", clientAuth: "02", codeSigning: "03" };
let serial = 0x1000;

/** Self-signed without an `issuer`. The signer's key is an EC key. */
export function issue(name: string, issuer?: Issued, traits: Traits = {}): Issued {
  const { keys = generateKeyPairSync("ec", { namedCurve: "P-256" }), pathLength, onlyFor, permits, padding } = traits;
  const names = traits.hosts?.map((host) => der(0x82, Buffer.from(host))) ?? [ip(traits.address ?? "127.0.0.1")];
  const extensions = [
    traits.isCa
      ? extension(
          "551d13",
          sequence(hex("0101ff"), ...(pathLength === undefined ? [] : [der(2, Buffer.of(pathLength))])),
        )
      : extension("551d11", sequence(...names)),
    onlyFor && extension("551d25", sequence(oid(`2b060105050703${USAGES[onlyFor]}`))),
    permits && extension("551d1e", sequence(der(0xa0, sequence(ip(permits, "ffffffff"))))),
    padding && extension("883701", der(4, Buffer.alloc(padding))),
  ].filter((each) => Buffer.isBuffer(each));
  const body = sequence(
    hex("a003020102"),
    der(2, hex((serial++).toString(16))),
    ECDSA_SHA256,
    commonName(issuer?.name ?? name),
    sequence(time(0), time(traits.expiresAt ?? (traits.isExpired ? 1000 : Date.UTC(2200)))),
    commonName(name),
    keys.publicKey.export({ type: "spki", format: "der" }),
    der(0xa3, sequence(...extensions)),
  );
  const signature = der(3, hex("00"), sign("sha256", body, (issuer?.keys ?? keys).privateKey));
  return { name, keys, pem: String(new X509Certificate(sequence(body, ECDSA_SHA256, signature))) };
}

export const pemOf = (certificates: readonly Issued[]): string => certificates.map(({ pem }) => pem).join("");

/** The first one's key, and all certificates. */
export const keyStoreOf = (chain: readonly Issued[]): string =>
  `${String(chain[0]!.keys.privateKey.export({ type: "pkcs8", format: "pem" }))}${pemOf(chain)}`;

/** A JKS trust store. */
export function jksOf(certificates: readonly Issued[], password: string): Buffer {
  const number = (value: number, bytes: number): Buffer => hex(value.toString(16).padStart(2 * bytes, "0"));
  const text = (value: string): Buffer[] => [number(value.length, 2), Buffer.from(value)];
  const entries = certificates.flatMap(({ pem }, i) => {
    const { raw } = new X509Certificate(pem);
    return [number(2, 4), ...text(`ca${i}`), number(0, 8), ...text("X.509"), number(raw.length, 4), raw];
  });
  const body = Buffer.concat([hex("feedfeed00000002"), number(certificates.length, 4), ...entries]);
  const digest = createHash("sha1").update(Buffer.from(password, "utf16le").swap16()).update("Mighty Aphrodite");
  return Buffer.concat([body, digest.update(body).digest()]);
}

/** A PKCS12 trust store without a password. Each certificate has Java's mark of trust. */
export function pkcs12Of(certificates: readonly Issued[]): Buffer {
  const data = (content: Buffer): Buffer => sequence(oid("2a864886f70d010701"), der(0xa0, der(4, content)));
  const mark = der(0x31, sequence(oid("6086480186f966adca7b0101"), der(0x31, oid("551d2500"))));
  const bags = certificates.map(({ pem }) => {
    const value = sequence(oid("2a864886f70d01091601"), der(0xa0, der(4, new X509Certificate(pem).raw)));
    return sequence(oid("2a864886f70d010c0a0103"), der(0xa0, value), mark);
  });
  return sequence(hex("020103"), data(sequence(data(sequence(...bags)))));
}
