/**
 * How a client on Node finds and reaches servers (Java: StaticHostProvider, and ClientCnxnSocketNetty for TLS). Names
 * are resolved at every attempt, so that a server that has moved is found. core/client/addresses.ts chooses among the
 * answers. Port 0 marks the name of an SRV record.
 */
import dns from "node:dns";
import net from "node:net";
import type { LookupFunction, Socket } from "node:net";
import tls from "node:tls";
import type { Addresses } from "../../core/client/addresses.ts";
import { withoutAliases } from "../../core/client/addresses.ts";
import type { ClientTlsOptions } from "./tls.ts";
import type { Dialling } from "../host/tcp.ts";
import { joinAddress } from "../host/tcp.ts";
import { SrvRecords, withoutDot } from "./srv-records.ts";
import { serverName } from "../tls/server-name.ts";

/** How a client on Node finds and reaches servers. */
export interface ClientDiallingOptions {
  /**
   * Use TLS, with the options of Node's `tls.connect`. With `true` or `{}`, Node must trust the server's certificate.
   * Unusable options are refused with `BADARGUMENTS`.
   *
   * A function is called for each connection, so it can return a renewed certificate. It cannot be async. If it throws
   * or returns unusable options after its first call, only that attempt fails.
   */
  readonly tls?: ClientTlsOptions | boolean | (() => ClientTlsOptions) | undefined;
  /** Resolves a server's name at each attempt. Default: `dns.lookup`. */
  readonly lookup?: LookupFunction | undefined;
  /**
   * Resolves an SRV record. If it fails, finds no server or takes over 500 ms, its last answer is used.
   * Default: as `dns.promises.resolveSrv`, which applies no search domains.
   */
  readonly resolveSrv?: ((name: string) => Promise<readonly dns.SrvRecord[]>) | undefined;
}

/** The key of a function among the TLS options that gets each new socket. It is for the shell, and not public. */
export const ON_SOCKET: unique symbol = Symbol();
export interface SocketObserver {
  readonly [ON_SOCKET]?: (socket: tls.TLSSocket) => void;
}

type SocketOptions = Parameters<NonNullable<Dialling["open"]>>[2];

/** `resolved` gets an address of each name that is looked up. */
export function clientDialling(
  options: Omit<ClientDiallingOptions, "tls"> & { readonly tls?: (() => ClientTlsOptions) | undefined },
  addresses: Addresses,
  resolved?: Map<string, string>,
): Dialling & { close(): void } {
  const resolve: LookupFunction = options.lookup ?? ((name, how, done) => dns.lookup(name, how, done));
  const srv = new SrvRecords(options.resolveSrv);

  /** Node tries the addresses that it gets until one takes the connection, and alternates between their families. */
  const lookupFor =
    (port: number, { path } = addresses): LookupFunction =>
    (name, how, done) =>
      resolve(name, { ...how, all: true }, (error, found, family) => {
        // A custom resolver may pass undefined where Node passes null, or ignore `all`.
        if (error) return done(error, []);
        const answer = typeof found === "string" ? [{ address: found, family: family ?? net.isIP(found) }] : found;
        // The answer for an abandoned attempt must not count towards the present one.
        if (answer.length === 0 || path !== addresses.path) return done(new Error(`${name} has no address`), []);
        const ordered = addresses.choose(answer.map((one) => ({ ...one, key: joinAddress(one.address, port) })));
        resolved?.set(name, ordered[0]!.address);
        if (how.all === true) done(null, withoutAliases(ordered, addresses.reached));
        else done(null, ordered[0]!.address, ordered[0]!.family);
      });
  const tracked = <T extends Socket>(socket: T, { path } = addresses): T =>
    socket.on("connectionAttempt", (ip: string, port: number) => {
      if (path === addresses.path) addresses.fallBack(joinAddress(ip, port));
    });
  const connectByRecord = (
    socket: Socket,
    name: string,
    tcp: object = {},
    onLocated?: (host: string) => void,
  ): Socket => {
    const { path } = addresses;
    srv
      .of(name)
      .then((records) => {
        if (socket.destroyed || path !== addresses.path) return;
        const targets = records.map((one) => ({
          ...one,
          key: joinAddress(withoutDot(one.name).toLowerCase(), one.port),
        }));
        const { name: host, port } = addresses.choose(targets)[0]!;
        onLocated?.(withoutDot(host));
        tracked(socket).connect({ ...tcp, host, port, lookup: lookupFor(port) });
      })
      .catch((error: Error) => socket.destroy(error));
    return socket;
  };
  const openPlain = (host: string, port: number, socketOptions: SocketOptions): Socket =>
    port === 0
      ? connectByRecord(new net.Socket(socketOptions), host)
      : tracked(net.connect({ ...socketOptions, host, port, lookup: lookupFor(port) }));
  const openSecure = (host: string, port: number, secure: ClientTlsOptions): tls.TLSSocket => {
    if (port !== 0)
      return tracked(tls.connect({ servername: serverName(host), ...secure, host, port, lookup: lookupFor(port) }));
    // Node applies the options for TCP only to a socket that it makes itself.
    const plain = new net.Socket().setNoDelay(true);
    let located = host;
    // For a target that is an address, Node would verify the name "localhost".
    const checkServerIdentity: typeof tls.checkServerIdentity = (_name, certificate) =>
      (secure.checkServerIdentity ?? tls.checkServerIdentity)(secure.servername || located, certificate);
    const socket = tls.connect({ ...secure, checkServerIdentity, socket: plain });
    connectByRecord(plain, host, secure, (target) => {
      located = target;
      const name = secure.servername ?? serverName(target);
      // The name is known only now, and the handshake waits for `plain`. Node's types lack this method.
      if (name) (socket as { setServername?(name: string): void }).setServername?.(name);
    }).on("error", (error) => socket.destroy(error));
    return socket;
  };
  const connect = (host: string, port: number): tls.TLSSocket => {
    const secure: ClientTlsOptions & SocketObserver = options.tls!();
    const socket = openSecure(host, port, secure);
    secure[ON_SOCKET]?.(socket);
    return socket;
  };
  return { ...(options.tls === undefined ? { open: openPlain } : { tls: { connect } }), close: () => srv.close() };
}
