/** Host name verification. Java: ZKTrustManager, ZKHostnameVerifier. */
import { lookupService } from "node:dns/promises";
import { setTimeout as pause } from "node:timers/promises";
import tls from "node:tls";

/** Timeout of a reverse lookup. The peer reconnects after a refusal. */
const NAME_SERVICE_MS = 2000;
/** A lookup cannot be cancelled, and others wait behind it. Beyond this many, an address counts as having no name. */
const REVERSE_LOOKUPS_MAX = 1024;

const reverseLookups: Map<string, Promise<string | undefined>> = new Map();

/** Why a server's certificate does not match the `host` that was dialled. An IP address also matches, as in Java. */
export function checkServer(
  certificate: tls.PeerCertificate,
  host: string,
  address: string | undefined,
): Error | undefined {
  const error = tls.checkServerIdentity(host, certificate);
  return error === undefined || (address !== undefined && isCertificateFor(certificate, address)) ? undefined : error;
}

/** The certificate of an incoming connection must name its address or one of `hosts`. With `reverseDns`, the address's name will do. */
export async function matchesClient(
  certificate: tls.PeerCertificate,
  address: string | undefined,
  hosts: readonly string[],
  reverseDns: boolean,
): Promise<boolean> {
  if (address === undefined) return false;
  const plain = address.startsWith("::ffff:") ? address.slice(7) : address;
  if (isCertificateFor(certificate, plain) || hosts.some((host) => isCertificateFor(certificate, host))) return true;
  if (!reverseDns) return false;
  const found = await Promise.race([nameOf(plain), pause(NAME_SERVICE_MS, undefined, { ref: false })]);
  return found !== undefined && isCertificateFor(certificate, found);
}

function nameOf(address: string): Promise<string | undefined> | undefined {
  if (!reverseLookups.has(address) && reverseLookups.size < REVERSE_LOOKUPS_MAX) {
    // Not the resolver of node:dns, which leaves out the first name of a line in /etc/hosts.
    const named = lookupService(address, 0).then(
      ({ hostname }) => hostname,
      () => undefined,
    );
    reverseLookups.set(address, named);
    void named.then(() => reverseLookups.delete(address));
  }
  return reverseLookups.get(address);
}

/**
 * Whether the certificate is for `host`. As in Java, the common name of a certificate without alternative names may be
 * an IP address, which Node does not accept.
 */
export function isCertificateFor(certificate: tls.PeerCertificate, host: string): boolean {
  if (tls.checkServerIdentity(host, certificate) === undefined) return true;
  return certificate.subjectaltname === undefined && certificate.subject.CN === host;
}
