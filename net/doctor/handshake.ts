/** A TLS handshake in memory, between a listener and a dialler as the server makes them. */
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import { detailOf } from "../host/connection.ts";
import type { TlsDialler, TlsListener } from "../host/tcp.ts";

const HANDSHAKE_MS = 10_000;

/** Undefined if each end accepts the other. Otherwise OpenSSL's code or message. */
export function handshakeFailure(
  listener: Pick<TlsListener, "acceptor">,
  dialler: TlsDialler,
): Promise<string | undefined> {
  const ends: Duplex[] = [1, 0].map(
    (other) =>
      new Duplex({
        read() {},
        write: (bytes: Buffer, _encoding, done) =>
          void setImmediate(() => {
            ends[other]!.push(bytes);
            done();
          }),
      }),
  );
  let timer: NodeJS.Timeout;
  return new Promise<string | undefined>((resolve) => {
    timer = setTimeout(resolve, HANDSHAKE_MS, "the handshake does not end");
    const fail = (error: Error, socket: TLSSocket): void =>
      resolve(String(socket.authorizationError ?? detailOf(error)));
    let missing = ends.length;
    const succeed = (): void => void (--missing === 0 && resolve(undefined));
    listener.acceptor((server) =>
      server.on("tlsClientError", fail).on("secureConnection", (socket) => {
        socket.on("error", (error: Error) => fail(error, socket));
        // With clientAuth=want, the server refuses a wrong certificate only after the handshake.
        if (socket.authorized || socket.getPeerCertificate().raw === undefined) succeed();
        else fail(socket.authorizationError, socket);
      }),
    )(ends[0] as Socket);
    const dialled = dialler.connect("localhost", 0, undefined, ends[1]);
    dialled.on("secureConnect", succeed).on("error", (error: Error) => fail(error, dialled));
  }).finally(() => {
    clearTimeout(timer);
    for (const end of ends) end.destroy();
  });
}
