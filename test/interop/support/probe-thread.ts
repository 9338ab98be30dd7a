/**
 * Runs the simulator's probes against a real server. A probe blocks, so this is a thread of its own, and the test's
 * thread owns the sockets and the server: see probes.interop.ts.
 */
import type { MessagePort } from "node:worker_threads";
import { parentPort, receiveMessageOnPort, workerData } from "node:worker_threads";
import type { ConnId, Millis } from "../../../core/actor.ts";
import { Prng } from "../../../core/base/prng.ts";
import type { ServerConfig } from "../../../core/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { acls, logins } from "../../../sim/probes/access.ts";
import { probeAclIds } from "../../../sim/probes/conformance/identities.ts";
import { probePermissions } from "../../../sim/probes/conformance/permissions.ts";
import { probeQuota } from "../../../sim/probes/conformance/quotas.ts";
import { probeApacheRequests } from "../../../sim/probes/conformance/requests.ts";
import { probeSaslLogins } from "../../../sim/probes/conformance/sasl.ts";
import { Testbed } from "../../../sim/probes/conformance/testbed.ts";
import { ProbeConnection } from "../../../sim/probes/connection.ts";
import type { ProbeHost } from "../../../sim/probes/host.ts";
import type { ProbeContext } from "../../../sim/probes/probe.ts";
import { flood, malformed, resume, silence } from "../../../sim/probes/sessions.ts";
import { words } from "../../../sim/probes/four-letter-words.ts";

export type Order =
  | { readonly kind: "connect" | "end" | "pause" | "resume"; readonly conn: number }
  | { readonly kind: "send"; readonly conn: number; readonly bytes: Uint8Array }
  | { readonly kind: "restart"; readonly config: Partial<ServerConfig> };
export type Outcome =
  | { readonly kind: "open" | "closed"; readonly conn: number }
  | { readonly kind: "received"; readonly conn: number; readonly bytes: Uint8Array }
  | { readonly kind: "restarted" };
export interface ThreadData {
  /** Orders go out and outcomes come in. */
  readonly port: MessagePort;
  /** Counts the outcomes. */
  readonly posted: Int32Array;
  readonly config: Partial<ServerConfig>;
}
export type ProbeName = keyof typeof PROBES;

/** Added to every limit of a wait for the server, which runs in real time on a busy machine. */
const PATIENCE: Millis = 30_000;

const { port, posted, config } = workerData as ThreadData;
const order = (message: Order): void => port.postMessage(message);
const connections: ProbeConnection[] = [];
let restarts = 0;

const sockets = {
  send: (conn: ConnId, bytes: Uint8Array) => order({ kind: "send", conn, bytes }),
  close: (conn: ConnId) => order({ kind: "end", conn }),
  pause: (conn: ConnId) => order({ kind: "pause", conn }),
  resume: (conn: ConnId) => order({ kind: "resume", conn }),
};

function connect(): ProbeConnection {
  const conn = connections.length as ConnId;
  const connection = new ProbeConnection(host, conn);
  connections.push(connection);
  order({ kind: "connect", conn });
  wait(0, () => connection.state !== "connecting");
  return connection;
}

function wait(within: Millis, when?: () => boolean): void {
  const until = performance.now() + within + (when === undefined ? 0 : PATIENCE);
  while (when?.() !== true && performance.now() < until) {
    const seen = Atomics.load(posted, 0);
    const outcome = receiveMessageOnPort(port)?.message as Outcome | undefined;
    if (outcome === undefined) Atomics.wait(posted, 0, seen, until - performance.now());
    else if (outcome.kind === "restarted") restarts++;
    else if (outcome.kind === "received") connections[outcome.conn]!.input.raw(outcome.bytes);
    else connections[outcome.conn]!.state = outcome.kind;
  }
}

/** As much of the simulator's host and testbed as these probes use. */
const host = {
  process: { name: "127.0.0.1", run: (act: (cx: typeof sockets) => void) => act(sockets) },
  connect,
  wait,
} as unknown as ProbeHost;
const bed: Testbed = Object.assign(Object.create(Testbed.prototype) as Testbed, {
  host,
  server: "server1",
  ensemble: { leader: () => "server1" },
  restart(config: Partial<ServerConfig>): void {
    const before = restarts;
    order({ kind: "restart", config });
    wait(0, () => restarts > before);
  },
  // A client does not see the server's log.
  expectWarning(): void {},
});

function client(probe: (context: ProbeContext) => void): () => void {
  return () =>
    probe({
      host,
      connect,
      prng: bed.prng,
      config: { ...DEFAULT_SERVER_CONFIG, ...config },
      mode: "standalone",
      resumesAt: [bed.server],
      path: `/probe${connections.length}`,
      audit: [],
    });
}

const PROBES = {
  requests: probeApacheRequests,
  identities: probeAclIds,
  sasl: probeSaslLogins,
  permissions: probePermissions,
  // Apache has no metric for a quota that is soft or not enforced.
  quotas: () => probeQuota(bed, true, true),
  resume: client(resume),
  silence: client(silence),
  malformed: client(malformed),
  flood: client(flood),
  acls: client(acls),
  logins: client(logins),
  words: client(words),
};

parentPort!.on("message", ({ name, seed }: { readonly name: ProbeName; readonly seed: number }) => {
  try {
    bed.prng = new Prng(seed);
    PROBES[name](bed);
    parentPort!.postMessage("passed");
  } catch (error) {
    parentPort!.postMessage(String(error));
  }
});
