/**
 * TLS between servers: both ends present a certificate, and each can verify the other's host name. `plainToo` means
 * that a port also accepts plaintext. Java: QuorumX509Util, ZKTrustManager, UnifiedServerSocket.
 */
import tls from "node:tls";
import type { Facts } from "../../core/actor.ts";
import type { TlsDialler, TlsListener } from "../host/tcp.ts";
import { contextSource, listening } from "./context.ts";
import { checkServer, matchesClient } from "./host-names.ts";
import { namesakesIn } from "./namesakes.ts";
import { serverName } from "./server-name.ts";
import type { TlsKeys } from "./stores.ts";
import type { TlsSettings } from "./settings.ts";

export interface QuorumTls {
  readonly listener: TlsListener;
  readonly dialler: TlsDialler;
}

/** `hosts` are the members', read at each handshake. Throws {@link StartError} if keys or certificates are unusable. */
export function quorumTls(
  settings: TlsSettings,
  plainToo: boolean,
  hosts: Iterable<string>,
  where: TlsKeys["where"],
  log?: Facts["log"],
): QuorumTls {
  const keys: TlsKeys = { prefix: "ssl.quorum.", where };
  const accepting = contextSource(settings, keys, log);
  const dialling = contextSource(settings, keys, log, "client");
  const checkServers = settings.hostnameVerification ?? true;
  const checkClients = checkServers && (settings.clientHostnameVerification ?? true);
  return {
    listener: {
      ...listening(settings, plainToo, accepting),
      expiries: () => [...accepting.expiries(), ...dialling.expiries()],
      async identify(socket) {
        const certificate = socket.getPeerCertificate();
        if (certificate?.raw === undefined) return { subject: undefined };
        if (!socket.authorized) return undefined;
        const known =
          !checkClients ||
          (await matchesClient(certificate, socket.remoteAddress, [...hosts], settings.allowReverseDnsLookup ?? false));
        return known ? { subject: undefined } : undefined;
      },
    },
    dialler: tlsDialler(dialling, checkServers),
  };
}

/** With `checkServers`, the peer's certificate must name the host that is dialled. */
export function tlsDialler(dialling: () => tls.SecureContextOptions, checkServers: boolean): TlsDialler {
  return {
    connect(host, port, lookup, over) {
      const context = dialling();
      // The types do not know allowHalfOpen, which Node takes.
      const options: tls.ConnectionOptions & { readonly allowHalfOpen: boolean } = {
        ...context,
        host,
        port,
        lookup,
        socket: over,
        servername: serverName(host),
        allowHalfOpen: true,
        checkServerIdentity: (_name, certificate) =>
          checkServers ? checkServer(certificate, host, socket.remoteAddress) : undefined,
      };
      const socket = tls.connect(options);
      namesakesIn(context)?.dialled(socket);
      return socket;
    },
  };
}
