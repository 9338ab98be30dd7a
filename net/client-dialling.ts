/**
 * How a client on Node finds and reaches servers (Java: StaticHostProvider, and ClientCnxnSocketNetty for TLS). Names
 * are resolved at every attempt, so that a server that has moved is found. Each attempt starts with another of a name's
 * addresses, because one that accepts connections and stays silent would otherwise block the others. Port 0 marks the
 * name of an SRV record.
 */
import dns from "node:dns";
import net from "node:net";
import type { LookupFunction, Socket } from "node:net";
import tls from "node:tls";
import { Prng } from "../core/base/prng.ts";
import { warnOfUnknownOptions } from "../core/base/warnings.ts";
import type { Dialling } from "./host/tcp.ts";
import { serverName } from "./tls/server-name.ts";

/** The options of Node's `tls.connect`, except the destination. */
export type ClientTlsOptions = Omit<tls.ConnectionOptions, "host" | "port" | "path" | "socket" | "lookup">;

/** How a client on Node finds and reaches servers. */
export interface ClientDiallingOptions {
  /** Use TLS, with the options of Node's `tls.connect`. With `true` or `{}`, Node must trust the server's certificate. */
  readonly tls?: ClientTlsOptions | boolean | undefined;
  /** Resolves a server's name at each attempt. Default: `dns.lookup`. */
  readonly lookup?: LookupFunction | undefined;
  /** Resolves an SRV record. Default: `dns.promises.resolveSrv`. */
  readonly resolveSrv?: ((name: string) => Promise<readonly dns.SrvRecord[]>) | undefined;
}

/** The key of a function among the TLS options that gets each new socket. It is for the shell, and not public. */
export const ON_SOCKET: unique symbol = Symbol();
export interface SocketObserver {
  readonly [ON_SOCKET]?: (socket: tls.TLSSocket) => void;
}

/** What `tls.connect` reads, for itself, its context and its socket. The client replaces `host`, `port` and `lookup`. */
const TLS_NAMES = `ca cert key pfx passphrase crl servername checkServerIdentity rejectUnauthorized secureContext minVersion
  maxVersion ciphers sigalgs ecdhCurve dhparam minDHSize honorCipherOrder secureOptions secureProtocol allowPartialTrustChain
  certificateCompression clientCertEngine privateKeyEngine privateKeyIdentifier session sessionIdContext sessionTimeout
  ticketKeys ALPNProtocols ALPNCallback SNICallback pskCallback requestCert requestOCSP enableTrace timeout signal
  highWaterMark allowHalfOpen onread keepAlive keepAliveInitialDelay noDelay localAddress localPort family hints
  autoSelectFamily autoSelectFamilyAttemptTimeout blockList path socket`;
const TLS_OPTIONS = Object.fromEntries(TLS_NAMES.split(/\s+/).map((name) => [name, true]));

type SocketOptions = Parameters<NonNullable<Dialling["open"]>>[2];
interface Target {
  readonly host: string;
  readonly port: number;
}

/** `seed` decides with which of several addresses to begin. `resolved` gets an address of each name that is looked up. */
export function clientDialling(options: ClientDiallingOptions, seed: number, resolved?: Map<string, string>): Dialling {
  const prng = new Prng(seed);
  const lookup = rotating(options.lookup ?? ((name, how, done) => dns.lookup(name, how, done)), prng, resolved);
  const resolveSrv = options.resolveSrv ?? ((name) => dns.promises.resolveSrv(name));
  const secure = options.tls === true ? {} : options.tls || undefined;
  warnOfUnknownOptions<object>("tls", secure, TLS_OPTIONS);
  const rounds = new Rounds(prng, () => 0);

  const locate = async (name: string): Promise<Target> => {
    const records = [...(await resolveSrv(name))].sort((a, b) => a.priority - b.priority);
    if (records.length === 0) throw new Error(`${name} has no SRV record`);
    const record = records[rounds.next(name, records.length)]!;
    return { host: record.name, port: record.port };
  };
  const connectByRecord = (socket: Socket, name: string, onLocated?: (host: string) => void): Socket => {
    locate(name)
      .then((target) => {
        if (socket.destroyed) return;
        onLocated?.(target.host);
        socket.connect({ ...target, lookup });
      })
      .catch((error: Error) => socket.destroy(error));
    return socket;
  };
  const openPlain = (host: string, port: number, socketOptions: SocketOptions): Socket =>
    port === 0
      ? connectByRecord(new net.Socket(socketOptions), host)
      : net.connect({ ...socketOptions, host, port, lookup });
  const openSecure = (host: string, port: number): tls.TLSSocket => {
    if (port !== 0) return tls.connect({ servername: serverName(host), ...secure, host, port, lookup });
    const plain = connectByRecord(new net.Socket(), host, (target) => {
      const name = secure?.servername ?? serverName(target);
      // The name is known only now, and the handshake waits for `plain`. Node's types lack this method.
      if (name) (socket as { setServername?(name: string): void }).setServername?.(name);
    });
    // Without `host`, TLS would verify the name that the plain socket connected to, which is the SRV record's.
    const socket = tls.connect({ ...secure, socket: plain });
    plain.on("error", (error) => socket.destroy(error));
    return socket;
  };
  const connect = (host: string, port: number): tls.TLSSocket => {
    const socket = openSecure(host, port);
    (secure as SocketObserver)[ON_SOCKET]?.(socket);
    return socket;
  };
  return secure === undefined ? { open: openPlain } : { tls: { connect } };
}

/**
 * Round robin over the addresses of one name, with a random start for each round. A read-only client alternates between
 * probing for a read-write server and connecting. With two addresses in a fixed order, it would always probe one and
 * connect to the other.
 */
class Rounds {
  readonly #prng: Prng;
  readonly #firstOf: (count: number) => number;
  readonly #rounds: Map<string, { readonly first: number; taken: number }> = new Map();

  /** `firstOf`: the start of the first round, given the number of addresses. */
  constructor(prng: Prng, firstOf: (count: number) => number) {
    this.#prng = prng;
    this.#firstOf = firstOf;
  }

  next(name: string, count: number): number {
    let round = this.#rounds.get(name);
    if (round === undefined || round.taken >= count) {
      round = { first: round === undefined ? this.#firstOf(count) : this.#prng.below(count), taken: 0 };
      this.#rounds.set(name, round);
    }
    return (round.first + round.taken++) % count;
  }
}

/** Each call begins with another address. Node then tries them all until one takes the connection. */
function rotating(lookup: LookupFunction, prng: Prng, resolved: Map<string, string> | undefined): LookupFunction {
  const rounds = new Rounds(prng, (count) => prng.below(count));
  return (name, options, done) =>
    lookup(name, { ...options, all: true }, (error, found) => {
      // A custom resolver may pass undefined where Node passes null.
      if (error) return done(error, []);
      const addresses = found as dns.LookupAddress[];
      const first = rounds.next(name, addresses.length);
      const rotated = [...addresses.slice(first), ...addresses.slice(0, first)];
      if (rotated[0] !== undefined) resolved?.set(name, rotated[0].address);
      if (options.all === true) done(null, rotated);
      else done(null, rotated[0]!.address, rotated[0]!.family);
    });
}
