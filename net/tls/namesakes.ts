/**
 * Trusts certificates with one name and different keys ("namesakes"), such as a CA and its renewal. For a
 * certificate without an authority key identifier, OpenSSL takes the first issuer of the right name and tries no other.
 * So a chain that it refuses is verified once more, without the namesakes that did not sign it. This file only removes
 * trusted certificates: each verdict is OpenSSL's.
 */
import { X509Certificate } from "node:crypto";
import type { SecureContext, SecureContextOptions, TLSSocket } from "node:tls";
import { ignoreLeftoverError, onRefusal } from "./node-internals.ts";
import { verifyChain, verifyingContext } from "./verify-chain.ts";
import type { TlsRole } from "./settings.ts";

/** Bounds the work that an untrusted peer can cause. */
const CHAIN_MAX = 10;
const CONTEXTS_MAX = 16;

const known: WeakMap<object, Namesakes | undefined> = new WeakMap();

/** Undefined unless the trusted certificates of `options`, one in each item of `ca`, include namesakes. */
export function namesakesIn(options: SecureContextOptions): Namesakes | undefined {
  if (!known.has(options)) {
    const anchors = [options.ca ?? []].flat().map((pem) => [new X509Certificate(pem), pem] as const);
    // Of two that signed a certificate, the later one is preferred.
    anchors.sort(([a], [b]) => Date.parse(b.validTo) - Date.parse(a.validTo));
    known.set(
      options,
      hasNamesakes(anchors.map(([anchor]) => anchor)) ? new Namesakes(options, new Map(anchors)) : undefined,
    );
  }
  return known.get(options);
}

function hasNamesakes(anchors: readonly X509Certificate[]): boolean {
  const byName = new Map<string, X509Certificate>();
  return anchors.some((anchor) => {
    const other = byName.get(folded(anchor.subject));
    byName.set(folded(anchor.subject), anchor);
    return other !== undefined && !keyOf(other).equals(keyOf(anchor));
  });
}

/** A key that OpenSSL cannot read equals no other. */
function keyOf(certificate: X509Certificate): Buffer {
  try {
    return certificate.publicKey.export({ type: "spki", format: "der" });
  } catch {
    return certificate.raw;
  }
}

/** OpenSSL's comparison of names ignores case and repeated blanks. Node gives undefined for an empty name. */
function folded(name = ""): string {
  return name.toLowerCase().replaceAll(/[\s\\]/g, "");
}

export class Namesakes {
  readonly #options: SecureContextOptions;
  /** With the original text, which may carry OpenSSL's trust settings. */
  readonly #anchors: ReadonlyMap<X509Certificate, string | Buffer>;
  /** Keyed by the anchors that they lack. */
  readonly #contexts: Map<string, SecureContext> = new Map();

  constructor(options: SecureContextOptions, anchors: ReadonlyMap<X509Certificate, string | Buffer>) {
    this.#options = options;
    this.#anchors = anchors;
  }

  /** For a socket whose handshake a server has just begun. */
  accepted(socket: TLSSocket): void {
    ignoreLeftoverError(socket);
    onRefusal(socket, (refusal) => this.#verifyAgain(socket, "server", refusal));
  }

  /** For a socket that has just dialled. Node acts on the second verdict as on any other, and checks the host name. */
  dialled(socket: TLSSocket): void {
    onRefusal(socket, (refusal) => this.#verifyAgain(socket, "client", refusal));
  }

  /** The trusted certificate that signed `certificate`. */
  issuerOf(certificate: X509Certificate): X509Certificate | undefined {
    return signerOf(certificate, [...this.#anchors.keys()]);
  }

  /** From `leaf` to the first trusted certificate, or as far as the signatures of `others` lead. */
  #chainOf(leaf: X509Certificate, others: readonly X509Certificate[]): X509Certificate[] {
    const chain: X509Certificate[] = [];
    for (let link: X509Certificate | undefined = leaf; link && !chain.includes(link); link = signerOf(link, others)) {
      chain.push(link);
      const anchor = this.issuerOf(link);
      if (anchor !== undefined) return [...chain, anchor];
    }
    return chain;
  }

  #verifyAgain(socket: TLSSocket, role: TlsRole, refusal: Error): Error | null {
    try {
      const [leaf, ...others] = peerChain(socket).slice(0, CHAIN_MAX);
      if (leaf === undefined) return refusal;
      const chain = this.#chainOf(leaf, others);
      const wrong = [...this.#anchors.keys()].filter((anchor) => {
        const named = chain.find(({ issuer }) => folded(issuer) === folded(anchor.subject));
        return named?.verify(anchor.publicKey) === false && !chain.some(({ raw }) => raw.equals(anchor.raw));
      });
      return wrong.length === 0 ? refusal : verifyChain(chain, this.#contextWithout(wrong), role);
    } catch (error) {
      const message = `${(refusal as NodeJS.ErrnoException).code}: several trusted certificates have one name, and choosing among them failed (${(error as Error).message}); issue the peer's certificate with an authority key identifier`;
      // The code is all that a listener learns.
      return Object.assign(new Error(message), { code: message });
    }
  }

  #contextWithout(wrong: readonly X509Certificate[]): SecureContext {
    const key = wrong.map(({ fingerprint256 }) => fingerprint256).join();
    let context = this.#contexts.get(key);
    if (context === undefined) {
      const ca = [...this.#anchors].filter(([anchor]) => !wrong.includes(anchor)).map(([, pem]) => pem);
      context = verifyingContext({ ...this.#options, ca });
      if (this.#contexts.size >= CONTEXTS_MAX) this.#contexts.clear();
      this.#contexts.set(key, context);
    }
    return context;
  }
}

function signerOf(certificate: X509Certificate, candidates: readonly X509Certificate[]): X509Certificate | undefined {
  return candidates.find((each) => certificate.checkIssued(each) && certificate.verify(each.publicKey));
}

/** What the peer sent, its own certificate first. Node appends trusted certificates with the issuer's name. */
export function peerChain(socket: TLSSocket): X509Certificate[] {
  const chain = new Set<Buffer>();
  // A root is its own issuer.
  for (let link = socket.getPeerCertificate(true); link?.raw && !chain.has(link.raw); link = link.issuerCertificate)
    chain.add(link.raw);
  return [...chain].map((raw) => new X509Certificate(raw));
}
