/**
 * Runs the ZooKeeper client on Node: `NetHost` connects the client's state machine (its actor) to real sockets and
 * timers. Java: ZooKeeper's constructor and ClientCnxnSocket.
 */
import type { Facts } from "../core/actor.ts";
import { badArguments } from "../core/client/errors.ts";
import type { ClientOptions } from "../core/client/options.ts";
import { ZooKeeper } from "../core/client/zookeeper.ts";
import { DigestService, initiateDigest } from "../core/protocol/digest-md5.ts";
import { clientDialling } from "./client-dialling.ts";
import type { ClientDiallingOptions } from "./client-dialling.ts";
import { drawSeed } from "./host/entropy.ts";
import { NetHost } from "./host/host.ts";
import { DIGEST_TOOLS } from "./sasl/digest-tools.ts";
import { kerberosInitiator } from "./sasl/kerberos.ts";
import type { KerberosLogin } from "./sasl/kerberos.ts";

/** Options of {@link connect} and {@link open}. */
export interface ConnectOptions extends ClientOptions, ClientDiallingOptions {
  /** A SASL login with DIGEST-MD5. */
  readonly sasl?: { readonly username: string; readonly password: string } | undefined;
  /** A SASL login with Kerberos. `service` defaults to `zookeeper/_HOST`. Needs the package koffi. */
  readonly kerberos?: (KerberosLogin & { readonly service?: string | undefined }) | undefined;
  /** Receives the client's log lines. By default they are dropped. */
  readonly facts?: Facts | undefined;
}

/**
 * Connects to one of `hosts`, `host[:port][,host[:port]…][/chroot]`, and resolves when there is a session.
 * Rejects with `BADARGUMENTS`, with `CONNECTIONLOSS` when no server was reached within `connectTimeout`, with
 * `AUTHFAILED` or, for a session that was to be resumed, with `SESSIONEXPIRED`.
 */
export async function connect(hosts: string, options: ConnectOptions = {}): Promise<ZooKeeper> {
  const zk = open(hosts, options);
  await zk.connected();
  return zk;
}

/** As {@link connect}, but returns at once; calls wait for the connection. Throws `BADARGUMENTS`. */
export function open(hosts: string, options: ConnectOptions = {}): ZooKeeper {
  const seed = drawSeed();
  return new ZooKeeper(hosts, { ...options, saslMechanism: mechanismOf(options) }, seed, (actor) => {
    const host = new NetHost(actor, { facts: options.facts, dialling: clientDialling(options, seed) });
    host.start();
    void host.halted.then(({ code, reason }) => {
      // A bug in the client leaves calls unsettled, so fail loudly.
      if (code !== 0) throw new Error(`the ZooKeeper client crashed: ${reason}`);
    });
    return { run: (f) => host.run(f), close: () => void host.close(), yield: (f) => void setImmediate(f) };
  });
}

function mechanismOf({ sasl, kerberos, saslMechanism }: ConnectOptions): ClientOptions["saslMechanism"] {
  if (kerberos !== undefined) return kerberosInitiator(kerberos, kerberos.service ?? "zookeeper/_HOST");
  if (sasl === undefined) return saslMechanism;
  const { username, password } = { ...sasl };
  if (typeof username !== "string" || typeof password !== "string")
    throw badArguments("sasl must be { username, password }");
  return () => initiateDigest(DigestService.client, { username, password }, DIGEST_TOOLS);
}
