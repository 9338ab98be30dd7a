/**
 * The undocumented parts of Node's TLS sockets that this folder needs. Node and OpenSSL still decide on each peer, so
 * if one of these parts changes, the result is a refusal.
 */
import type { Socket } from "node:net";
import tls from "node:tls";

export interface TlsHandle {
  start(): void;
  receive(bytes: Buffer): void;
  /** Null if the peer's chain is trusted. Node asks this to decide whether a socket is authorized. */
  verifyError(): Error | null;
  onerror(error: Error): void;
}

export function handleOf(socket: tls.TLSSocket): TlsHandle {
  return (socket as unknown as { readonly _handle: TlsHandle })._handle;
}

/** Starts a handshake on `raw`, and returns its TLS socket. No event of a server gives that socket early enough. */
export function acceptAndCapture(server: tls.Server, raw: Socket): tls.TLSSocket | undefined {
  const prototype = tls.TLSSocket.prototype as unknown as Record<"_init", (...all: unknown[]) => unknown>;
  const { _init: init } = prototype;
  const made: tls.TLSSocket[] = [];
  prototype["_init"] = function (this: tls.TLSSocket, ...all) {
    made.push(this);
    return init.apply(this, all);
  };
  try {
    server.emit("connection", raw);
  } finally {
    prototype["_init"] = init;
  }
  return made[0];
}

/** `second` replaces each refusal of the peer's chain. By then, the peer has proved that it holds its key. */
export function onRefusal(socket: tls.TLSSocket, second: (refusal: Error) => Error | null): void {
  // A socket that dials may change its handle before this event.
  socket.prependOnceListener("secure", () => {
    const handle = handleOf(socket);
    const verifyError = handle?.verifyError?.bind(handle);
    if (verifyError === undefined) return;
    handle.verifyError = () => {
      const refusal = verifyError();
      return refusal && second(refusal);
    };
  });
}

/**
 * On a server, a certificate's bad signature stays in OpenSSL's error queue. If the rest of the handshake comes in a
 * later read, Node takes that entry for a fatal error. This drops it. If it hides a real one, OpenSSL still fails the
 * handshake and sends an alert, and the socket closes when the peer closes or the handshake times out.
 */
export function ignoreLeftoverError(socket: tls.TLSSocket): void {
  const handle = handleOf(socket);
  const onerror = handle?.onerror?.bind(handle);
  if (onerror === undefined) return;
  const restore = (): void => void (handle.onerror = onerror);
  socket.once("secure", restore);
  handle.onerror = (error) => {
    restore();
    if (!error.message.includes(":error:") || error.message.includes(":SSL routines:")) onerror(error);
  };
}
