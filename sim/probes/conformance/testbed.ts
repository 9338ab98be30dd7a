/** Gives a scripted protocol test (a probe) control of the simulated servers: restarts, metrics, logs and files. */
import type { Millis, ServerMark } from "../../../core/actor.ts";
import type { SessionId } from "../../../core/base/ids.ts";
import type { Prng } from "../../../core/base/prng.ts";
import type { EnsembleConfig, ServerConfig } from "../../../core/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { readStringVector } from "../../../core/protocol/data.ts";
import { publicPassword } from "../../../core/session/password.ts";
import type { DiskTruth } from "../../checkers/disk-truth.ts";
import type { Disk } from "../../world/disk/disk.ts";
import type { Ensemble } from "../../ensemble/ensemble.ts";
import { pick, shuffled } from "../../base/random.ts";
import { featureSettings } from "../../scenario/features.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import type { ProbeConnection } from "../connection.ts";
import { DELIVERY } from "../connection.ts";
import { SUPER_USER } from "../../scenario/credentials.ts";
import { expectBetween, expectEqual, expectThat, ProbeFailure } from "../expect.ts";
import type { ProbeHost } from "../host.ts";
import { modeOf } from "../probe.ts";
import { TROUBLE_DELAY } from "../../scenario/troubles.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { sized } from "../jute.ts";
import type { SimHost } from "../../world/host/host.ts";

export const TICK: Millis = 200;
export const SYNC_TIME: Millis = 3 * TICK;
export const INIT_TIME: Millis = 7 * TICK;
/** The time for the disk writes of a few txns, or of a small snapshot. */
export const SETTLING: Millis = 100;
const START_WITHIN: Millis = 10_000;

export interface Candidate {
  readonly zxid: number;
  readonly epoch: number;
}

export class Testbed {
  readonly ensemble: Ensemble;
  readonly host: ProbeHost;
  readonly truth: DiskTruth;
  readonly audit: string[];
  /** What every restart keeps: the probes' logins, and the settings that the data on disk depends on. */
  readonly baseline: Partial<ServerConfig> & Pick<ServerConfig, "auth">;
  readonly hasQuorumSasl: boolean;
  prng!: Prng;
  /** The server under test. */
  server = "";
  /** Its warnings and errors, and its marks, since it was started. */
  warnings: { readonly message: string; readonly fields: Readonly<Record<string, unknown>> }[] = [];
  marks: ServerMark[] = [];
  readonly #recovered = new Map<string, number>();
  readonly #isStandalone: boolean;

  constructor(scenario: Scenario, ensemble: Ensemble, host: ProbeHost, truth: DiskTruth, audit: string[]) {
    this.ensemble = ensemble;
    this.host = host;
    this.truth = truth;
    this.audit = audit;
    this.hasQuorumSasl = scenario.quorumSasl === true && scenario.standalone !== true;
    this.#isStandalone = scenario.standalone === true;
    const own = { ...DEFAULT_SERVER_CONFIG, ...featureSettings(scenario, audit).config };
    this.baseline = {
      auth: own.auth,
      audit: own.audit,
      fourLetterWords: own.fourLetterWords,
      digestEnabled: own.digestEnabled,
      reconfigEnabled: own.reconfigEnabled,
      snapshotCompression: own.snapshotCompression,
      extendedTypesEnabled: true,
      // Probes that act as Apache's servers would otherwise cause an election.
      secretSessionPasswords: false,
      tickTime: TICK,
      minSessionTimeout: 2 * TICK,
      maxSessionTimeout: 50 * TICK,
      ...(own.sizes && { sizes: own.sizes }),
    };
    ensemble.world.hear({
      onRecovered: (name, zxid) => void this.#recovered.set(name, zxid),
      onMark: (name, mark) => void (name === this.server && this.marks.push(mark)),
      onExit: (name) => void this.#recovered.delete(name),
      onLog: (name, level, message, fields = {}) => {
        if (name === this.server && (level === "warn" || level === "error")) this.warnings.push({ message, fields });
      },
    });
    for (const { name } of ensemble.world.hosts()) if (name.startsWith("client")) ensemble.crash(name);
  }

  get leader(): string {
    return this.ensemble.leader() ?? this.server;
  }

  get followers(): string[] {
    return this.ensemble.voters.filter((name) => name !== this.leader);
  }

  get mode(): string {
    return modeOf(this.ensemble.roles.of(this.server));
  }

  get disk(): Disk {
    return this.ensemble.host(this.server).disk;
  }

  /** Picks a server to test, and removes all nodes and sessions of earlier clients. */
  reset(): void {
    this.server = pick(this.prng, this.ensemble.names);
    this.host.process.identity = undefined;
    this.restart();
    const [sessions = ""] = this.word("dump", this.leader).split("ephemeral nodes");
    for (const id of sessions.match(/0x\w+/g) ?? []) {
      const sessionId = BigInt(id) as SessionId;
      const client = this.connect().handshake({ sessionId, passwd: publicPassword(sessionId) });
      // With an xid that its client has not used, or a timeline would take this for one of that client's requests.
      if (client.session.timeOut > 0) client.sendBytes(sized(2 ** 30, OpCode.closeSession)).frame("closeSession");
    }
    const admin = this.admin();
    const below = (parent: string): string[] =>
      readStringVector(admin.call({ op: "getChildren", path: parent || "/" }))!.flatMap((name) => [
        ...below(`${parent}/${name}`),
        `${parent}/${name}`,
      ]);
    const paths = below("").filter((path) => !/^\/zookeeper(\/quota|\/config)?$/.test(path));
    admin.call({
      op: "multi",
      ops: [{ op: "setData", path: "/" }, ...paths.map((path) => ({ op: "delete" as const, path }))],
    });
    admin.call({ op: "setACL", path: "/", acl: "open" });
    admin.closeSession();
    this.host.wait(SETTLING);
  }

  configure(config: Partial<ServerConfig> = {}, ensemble: Partial<EnsembleConfig> = {}): void {
    this.ensemble.configure({
      config: { ...this.baseline, ...config },
      ensemble: { initLimit: INIT_TIME / TICK, syncLimit: SYNC_TIME / TICK, ...ensemble },
    });
  }

  /** Stops all servers, and starts them with these settings. */
  restart(config: Partial<ServerConfig> = {}, ensemble: Partial<EnsembleConfig> = {}): void {
    this.stop(...this.ensemble.names);
    this.configure(config, ensemble);
    this.ensemble.start();
    this.awaitServing();
  }

  stop(...names: string[]): void {
    const running = names.map((name) => this.ensemble.host(name)).filter((one) => one.running);
    for (const one of running) one.requestStop();
    // A disk may still be working on requests that a slowDisk fault delayed.
    this.expectWithin("a stop on request", 0, 3 * TROUBLE_DELAY, () => running.every((one) => exitCodeOf(one) === 0));
    [this.warnings, this.marks] = [[], []];
  }

  /** Starts only the server under test. Returns the zxid and epoch that it votes with. */
  startAlone(ensemble: Partial<EnsembleConfig>): Candidate {
    this.stop(...this.ensemble.names);
    this.configure({}, ensemble);
    this.ensemble.start(this.server);
    this.expectWithin("recovery", 0, START_WITHIN, () => this.#recovered.has(this.server));
    return { zxid: this.#recovered.get(this.server)!, epoch: this.truth.epochOf(this.server, "currentEpoch") };
  }

  awaitServing(names: readonly string[] = this.ensemble.names): void {
    const serves = (): boolean => (this.#isStandalone ? this.#recovered.size > 0 : this.ensemble.united(names));
    for (let waited = 0; waited < START_WITHIN && !serves(); waited += DELIVERY) this.host.wait(DELIVERY);
    this.host.wait(SETTLING);
    expectThat("all servers serve", serves());
  }

  /** `happened` must become true between `least` and `most` ms from now. */
  expectWithin(what: string, least: Millis, most: Millis, happened: () => boolean): void {
    const since = this.host.now;
    this.host.wait(most + 2 * DELIVERY, happened);
    if (!happened()) throw new ProbeFailure(`${what}: not within ${most} ms`);
    expectBetween(`ms until ${what}`, Math.round(this.host.now - since), least - DELIVERY, Infinity);
  }

  /** The server must close the connection between `least` and `most` ms from now. */
  expectClosedWithin(what: string, least: Millis, most: Millis, connection: ProbeConnection): void {
    this.expectWithin(what, least, most, () => connection.state === "closed");
  }

  connect(server: string = this.server): ProbeConnection {
    return this.host.connect(server);
  }

  session(server: string = this.server): ProbeConnection {
    return this.connect(server).handshake();
  }

  admin(server: string = this.server): ProbeConnection {
    const client = this.session(server);
    client.call({ op: "addAuth", user: SUPER_USER });
    return client;
  }

  word(word: string, server: string = this.server): string {
    return this.connect(server).word(word);
  }

  /** Sends the four-letter word `mntr`, and returns its values without the `zk_` prefix. */
  metrics(server: string = this.server): Map<string, string> {
    return new Map(
      Array.from(this.word("mntr", server).matchAll(/^zk_(.*)\t(.*)$/gm), ([, key, value]) => [key!, value!]),
    );
  }

  expectMetrics(expected: Readonly<Record<string, number | string>>, server: string = this.server): void {
    const found = this.metrics(server);
    for (const [key, value] of Object.entries(expected))
      expectEqual(`zk_${key} of ${server}`, found.get(key), String(value));
  }

  /** Only for a warning that must have Apache's text. */
  expectWarning(part: string, isExpected: boolean = true): void {
    const isFound = this.warnings.some(({ message }) => message.includes(part));
    expectEqual(`whether it warns "${part}"`, isFound, isExpected);
  }

  /** The value of this field in each warning that has it. */
  warned(field: string): unknown[] {
    return this.warnings.flatMap(({ fields }) => fields[field] ?? []);
  }

  /** Its snapshots or logs, oldest first. */
  files(kind: "snapshot" | "log"): { readonly name: string; readonly zxid: number }[] {
    return this.disk
      .names()
      .filter((name) => name.includes(`version-2/${kind}.`))
      .map((name) => ({ name, zxid: Number.parseInt(name.split(".")[1]!, 16) }))
      .sort((a, b) => a.zxid - b.zxid);
  }

  /** Without a log's padding. */
  read(name: string): Uint8Array {
    const file = this.disk.file(name);
    if (file === undefined) throw new ProbeFailure(`${name} is missing`);
    return file.read(0, file.filled);
  }

  shuffled<T>(items: readonly T[]): T[] {
    return shuffled(this.prng, items);
  }
}

export function exitCodeOf({ exit }: SimHost): number | false {
  return exit?.kind === "halted" && exit.code;
}
