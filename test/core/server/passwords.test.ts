/** Session passwords of a standalone server and of an ensemble, through restarts, changes of the setting and lost keys. */
import { describe, expect, test } from "vitest";
import { NO_FACTS } from "../../../core/actor.ts";
import { decodeUtf8, encodeUtf8 } from "../../../core/jute/utf8.ts";
import { readConnectResponse } from "../../../core/protocol/headers.ts";
import { METRICS } from "../../../core/server/monitoring/metrics.ts";
import { Peer } from "../../../core/server/peer/peer.ts";
import { publicPassword } from "../../../core/session/password.ts";
import { formatState, stateAfterLoss } from "../../../core/session/password-state.ts";
import { Ensemble } from "../../../sim/ensemble/ensemble.ts";
import type { ProbeConnection } from "../../../sim/probes/connection.ts";
import { ProbeHost } from "../../../sim/probes/host.ts";
import { RawClient } from "../../support/raw-client.ts";
import { ServerBench } from "../../support/server-bench.ts";

const KEY = "data/sessionKey";
const FINGERPRINT = "data/version-2/keyFingerprint";
const PUBLIC = { secretSessionPasswords: false };
const textOf = (bytes: Uint8Array) => decodeUtf8(bytes, 0, bytes.length);
const foreignKey = (version: number) => encodeUtf8(formatState({ ...stateAfterLoss("f0".repeat(32)), version }));
const publicGauge = ({ monitor }: Pick<Peer, "monitor">) =>
  METRICS.find(({ name }) => name === "public_session_passwords")!.read(monitor.status(), 0);

describe("a standalone server", () => {
  const TIMEOUT = 10_000;
  const isPublic = ({ welcome, session }: RawClient) => String(welcome!.passwd) === String(publicPassword(session));
  const isTakenOver = (owner: RawClient) =>
    owner.resume({ passwd: publicPassword(owner.session) }).welcome!.timeOut > 0;
  const status = (bench: ServerBench) => bench.server.monitor.status().passwords!.join("\n");
  function keepAlive(bench: ServerBench, milliseconds: number, ...clients: RawClient[]): void {
    for (let left = milliseconds; left > 0; left -= 1000) {
      bench.pass(1000);
      for (const client of clients) expect(client.ping().err).toBe(0);
    }
  }
  /** A directory as Apache or an earlier release leaves it, with one session. */
  function upgraded() {
    const bench = new ServerBench();
    bench.restart(PUBLIC);
    const before = new RawClient(bench);
    bench.delete(KEY);
    bench.restart();
    return { bench, before };
  }

  test("keeps its sessions and their secret passwords through a power loss", () => {
    const bench = new ServerBench();
    const client = new RawClient(bench);
    expect([isTakenOver(client), status(bench)]).toEqual([false, ""]);
    bench.crashAndRestart();
    expect(isTakenOver(client)).toBe(false);
    expect(client.resume().welcome).toMatchObject({ timeOut: TIMEOUT, passwd: client.welcome!.passwd });
  });

  test("shows public passwords in a metric", () => {
    const bench = new ServerBench();
    expect(publicGauge(bench.server)).toBe(0);
    bench.restart(PUBLIC);
    expect(publicGauge(bench.server)).toBe(1);
  });

  test("has another key than a server with the same seed", () => {
    const [one, other] = [new RawClient(new ServerBench()), new RawClient(new ServerBench())];
    expect(one.session).toBe(other.session);
    expect(one.welcome!.passwd).not.toEqual(other.welcome!.passwd);
  });

  test("serves only once its new key is durable", () => {
    const bench = new ServerBench({}, { asleep: true });
    bench.diskHeld = true;
    bench.start();
    while (!bench.server.serving) bench.completeDisk();
    const key = bench.read(KEY);
    bench.crash();
    expect(bench.read(KEY)).toEqual(key);
  });

  test("after an upgrade takes the public password of an earlier session, until its client has had time to get another", () => {
    const { bench, before } = upgraded();
    expect(status(bench)).toMatch(/^Note: session passwords are changing to secret ones/);
    expect(isTakenOver(new RawClient(bench))).toBe(false);
    // The client misses the first answer.
    bench.pass(TIMEOUT - 1000);
    before.resume().peer.cut();
    bench.pass(TIMEOUT - 1000);
    const after = before.resume();
    expect([after.welcome!.timeOut, isPublic(after)]).toEqual([TIMEOUT, false]);
    keepAlive(bench, 2 * TIMEOUT, after);
    expect([isTakenOver(after), status(bench)]).toEqual([false, ""]);
    bench.crashAndRestart();
    expect([isTakenOver(after), after.resume().welcome!.timeOut]).toEqual([false, TIMEOUT]);
  });

  test("goes on with a change that a restart has interrupted", () => {
    const { bench, before } = upgraded();
    bench.pass(TIMEOUT - 1000);
    bench.restart();
    bench.pass(TIMEOUT - 1000);
    expect(before.resume().welcome!.timeOut).toBe(TIMEOUT);
  });

  test("ends a change although a client keeps resuming with its public password", () => {
    const { bench, before } = upgraded();
    let resumes = 0;
    for (; resumes < 100 && isTakenOver(before); resumes++) bench.pass(1000);
    expect(resumes).toBeLessThan((2 * TIMEOUT) / 1000);
  });

  test("with the setting says that a downgrade is safe only when no client can have a secret password", () => {
    const bench = new ServerBench();
    const [returning] = [new RawClient(bench), new RawClient(bench)];
    bench.restart(PUBLIC);
    const after = returning.resume();
    expect(isPublic(after)).toBe(true);
    keepAlive(bench, TIMEOUT - 1000, after);
    expect(status(bench)).toMatch(/^Warning: .* server 1 has secretSessionPasswords=false\nNote: do not downgrade yet/);
    keepAlive(bench, TIMEOUT, after);
    expect(status(bench)).toMatch(/\nNote: a downgrade or a return to Apache ZooKeeper is safe/);
    expect(bench.state.sessions.size).toBe(1);
  });

  test.each([
    ["removed", (bench: ServerBench) => bench.delete(KEY)],
    ["empty", (bench: ServerBench) => bench.write(KEY, new Uint8Array(0))],
    ["too long", (bench: ServerBench) => bench.write(KEY, new Uint8Array(1 << 20))],
    [
      "changed",
      (bench: ServerBench) => bench.write(KEY, encodeUtf8(textOf(bench.read(KEY)).replace("secret", "public"))),
    ],
    ["unreadable", (bench: ServerBench) => (bench.unreadable = KEY)],
  ])("whose key file is %s keeps its data, ends its sessions, and issues secret passwords", (_how, damage) => {
    const lines: string[] = [];
    const log = (_level: string, message: string, fields: unknown) => lines.push(message + JSON.stringify(fields));
    const bench = new ServerBench({}, { facts: { ...NO_FACTS, log } });
    const client = new RawClient(bench);
    client.created("/kept", "data");
    damage(bench);
    bench.restart();
    const next = new RawClient(bench);
    expect([client.resume().welcome!.timeOut, next.dataOf("/kept"), isTakenOver(next)]).toEqual([0, "data", false]);
    expect(isTakenOver(client)).toBe(false);
    expect(lines.some((line) => line.includes("sessionKey is unusable"))).toBe(true);
    expect(lines.join()).not.toMatch(/[0-9a-f]{32}/);
  });

  test("warns once of another key than its data has used, and resumes the sessions when the right one is back", () => {
    const warnings: string[] = [];
    const log = (level: string, message: string) => level === "warn" && warnings.push(message);
    const bench = new ServerBench({}, { facts: { ...NO_FACTS, log } });
    const client = new RawClient(bench);
    const key = bench.read(KEY);
    bench.write(KEY, foreignKey(0));
    bench.restart();
    bench.restart();
    expect(warnings).toEqual([expect.stringContaining("the file sessionKey has another key")]);
    bench.write(KEY, key);
    bench.restart();
    expect(client.resume().welcome!.timeOut).toBe(TIMEOUT);
  });

  test("that starts from a snapshot alone, as after a seed on new volumes, takes no public password", () => {
    const bench = new ServerBench();
    const client = new RawClient(bench);
    bench.restart();
    bench.pass(100);
    for (const name of bench.names().filter((one) => !one.includes("/snapshot."))) bench.delete(name);
    bench.restart();
    expect([bench.state.sessions.size, isTakenOver(client), status(bench)]).toEqual([1, false, ""]);
  });

  test("that starts from a snapshot and a copied key resumes the snapshot's sessions", () => {
    const bench = new ServerBench();
    const client = new RawClient(bench);
    bench.restart();
    bench.pass(100);
    for (const name of bench.names().filter((one) => !one.includes("/snapshot.") && one !== KEY)) bench.delete(name);
    bench.restart();
    expect(client.resume().welcome!.timeOut).toBe(TIMEOUT);
  });

  test("that cannot replace a lost key keeps secret passwords, and warns that a restart ends the sessions", () => {
    const bench = new ServerBench();
    const client = new RawClient(bench);
    bench.restart();
    bench.delete(KEY);
    bench.capacity = 0;
    bench.restart();
    expect(isTakenOver(client)).toBe(false);
    expect(status(bench)).toMatch(/^Warning: this server cannot write the file sessionKey .* may end sessions$/);
    bench.capacity = Infinity;
    bench.pass(TIMEOUT);
    expect(status(bench)).toBe("");
  });

  test("that cannot store its first key does not use it, and changes to it once the disk has room", () => {
    const bench = new ServerBench();
    bench.restart(PUBLIC);
    const before = new RawClient(bench);
    bench.delete(KEY);
    bench.capacity = 0;
    bench.restart();
    const during = before.resume();
    expect(isPublic(during)).toBe(true);
    expect(status(bench)).toMatch(/server 1 cannot write the file sessionKey in its dataDir$/);
    bench.capacity = Infinity;
    bench.pass(TIMEOUT / 2);
    expect(during.closed).toBe(true);
    const after = during.resume();
    keepAlive(bench, 2 * TIMEOUT, after);
    bench.crashAndRestart();
    expect([isTakenOver(after), after.resume().welcome!.timeOut]).toEqual([false, TIMEOUT]);
  });
});

describe("an ensemble", () => {
  const TIMEOUT = 2000;
  const isPublic = ({ session }: ProbeConnection) =>
    String(session.passwd) === String(publicPassword(session.sessionId));

  class Members {
    readonly withSetting = new Set<string>();
    readonly ensemble: Ensemble;
    readonly host: ProbeHost;

    constructor(seed: number, running: string[] = [], config = {}, servers = 3) {
      this.ensemble = new Ensemble({
        seed,
        servers,
        config,
        boot: (own, chance, _run, name) => new Peer({ ...own, ...(this.withSetting.has(name) && PUBLIC) }, chance),
      });
      for (const name of this.ensemble.names)
        Object.assign(this.ensemble.host(name).disk, { variesKeyFile: true, variesFingerprint: true });
      this.host = new ProbeHost(this.ensemble.world);
      this.start(...running);
    }
    get leader() {
      return this.ensemble.leader()!;
    }
    get followers() {
      return this.ensemble.names.filter((name) => name !== this.leader);
    }
    get epoch() {
      return this.ensemble.roles.of(this.leader).epoch;
    }
    start(...names: string[]): void {
      this.ensemble.start(...names);
      this.host.wait(400);
      expect(this.ensemble.united(names.length > 0 ? names : undefined)).toBe(true);
    }
    kill(...names: string[]): void {
      for (const name of names) this.ensemble.crash(name);
      this.host.wait(1);
    }
    losePower(): void {
      for (const name of this.ensemble.names) this.ensemble.crash(name, "nothing");
      this.host.wait(1);
    }
    statusOf(name: string): string {
      return (this.ensemble.host(name).actor as Peer).monitor.status().passwords!.join("\n");
    }
    open(name: string): ProbeConnection {
      return this.host.connect(name).handshake();
    }
    resume(client: ProbeConnection, name: string): ProbeConnection {
      const next = this.host.connect(name).resume(client);
      expect(next.session.timeOut).toBe(TIMEOUT);
      return next;
    }
    keepAlive(client: ProbeConnection): void {
      for (let i = 0; i < 6; i++) {
        this.host.wait(TIMEOUT / 4);
        client.ping();
      }
    }
    takeovers({ session: { sessionId } }: ProbeConnection): string[] {
      const passwd = publicPassword(sessionId);
      return this.ensemble
        .serving()
        .filter((name) => this.host.connect(name).handshake({ sessionId, passwd }).session.timeOut > 0);
    }
  }

  describe("of which one member restarts with another ensemble's key", () => {
    /** With equal histories, the highest id of `first` leads. */
    function expectKept(members: Members, odd: number, first: number[], version: number, unrecorded: number[] = []) {
      const { ensemble } = members;
      const disk = (id: number) => ensemble.host(`server${id}`).disk;
      const keyAt = (id: number) => textOf(disk(id).file(KEY)!.read(0, 68));
      const client = members.open(members.leader);
      const key = keyAt(odd);
      members.host.wait(100);
      members.losePower();
      disk(odd).put(KEY, foreignKey(version));
      for (const id of unrecorded) disk(id).put(FINGERPRINT, undefined);
      members.start(...first.map((id) => `server${id}`));
      const { epoch } = members;
      for (const id of first) members.resume(client, `server${id}`);
      members.start();
      for (const name of ensemble.names) members.resume(client, name);
      expect(ensemble.names.map((_, i) => keyAt(i + 1))).toEqual(ensemble.names.map(() => key));
      expect(members.epoch).toBe(epoch);
    }
    const cases = (size: number, ...quorums: number[][]) =>
      quorums.flatMap((first) =>
        first.flatMap((odd) => [0, 2 ** 40].map((version) => ({ size, first, odd, version }))),
      );
    const ALL = [...cases(3, [1, 2, 3], [1, 3]), ...cases(5, [1, 2, 3, 4, 5], [1, 2, 4])];
    const TITLE = "$first of $size start, and $odd has the key, of version $version";

    test.each(ALL)(`keeps its sessions: ${TITLE}`, ({ size, first, odd, version }) => {
      expectKept(new Members(1, [], {}, size), odd, first, version);
    });

    test.each(ALL)(`keeps them if that member has no fingerprint: ${TITLE}`, ({ size, first, odd, version }) => {
      expectKept(new Members(2, [], {}, size), odd, first, version, [odd]);
    });

    test.each(ALL.filter(({ first }) => first.length > 2))(
      `keeps them if no member has a fingerprint: ${TITLE}`,
      ({ size, first, odd, version }) => {
        expectKept(new Members(3, [], {}, size), odd, first, version, [1, 2, 3, 4, 5].slice(0, size));
      },
    );

    test("keeps them if the only other member of the quorum has missed an epoch", () => {
      const members = new Members(1);
      members.kill("server1", "server3");
      members.start("server2", "server3");
      expectKept(members, 3, [1, 3], 2 ** 40);
    });

    test("keeps them while passwords are public", () => {
      const members = new Members(1);
      members.withSetting.add("server1");
      members.kill("server1");
      members.start();
      expectKept(members, 3, [2, 3], 2 ** 40);
    });
  });

  test("keeps a key that all members have, although their fingerprints are of an earlier one", () => {
    const members = new Members(1);
    const client = members.open("server1");
    const earlier = new ServerBench().read(FINGERPRINT);
    members.host.wait(100);
    members.losePower();
    for (const name of members.ensemble.names) members.ensemble.host(name).disk.put(FINGERPRINT, earlier);
    members.start("server1", "server2");
    members.resume(client, "server1");
  });

  describe.each([1, 2, 3])("with seed %i", (seed) => {
    test("begins with secret passwords in its first epoch, also if a member comes late", () => {
      const members = new Members(seed, ["server1", "server2"]);
      const client = members.open("server1");
      members.start("server3");
      expect([members.epoch, members.takeovers(client), members.statusOf("server3")]).toEqual([1, [], ""]);
      client.ping();
      expect(members.resume(client, "server3").session.passwd).toEqual(client.session.passwd);
    });

    test("changes to public passwords and back, with one election each, if one follower has the setting", () => {
      const members = new Members(seed);
      const [one, other] = members.followers as [string, string];
      let client = members.open(other);
      members.withSetting.add(one);
      members.kill(one);
      members.start();
      client = members.resume(client, one);
      expect([members.epoch, isPublic(client)]).toEqual([2, true]);
      expect(publicGauge(members.ensemble.host(other).actor as Peer)).toBe(1);
      expect(members.statusOf(other)).toMatch(/has secretSessionPasswords=false\nNote: do not downgrade yet/);
      members.keepAlive(client);
      expect(members.statusOf(other)).toMatch(/is safe for the sessions$/);

      // The other members remember the setting of an absent one, also through a power loss.
      members.losePower();
      members.start(...members.ensemble.names.filter((name) => name !== one));
      client = members.resume(client, other);
      expect(isPublic(client)).toBe(true);
      expect(members.statusOf(other)).toMatch(
        new RegExp(`server ${one.at(-1)} has secretSessionPasswords=false\n.* is safe`),
      );

      members.withSetting.clear();
      members.start();
      client = members.resume(client, other);
      expect([members.epoch, isPublic(client)]).toEqual([4, false]);
      expect(publicGauge(members.ensemble.host(other).actor as Peer)).toBe(0);
      members.keepAlive(client);
      expect(members.takeovers(client)).toEqual([]);
      members.losePower();
      members.start();
      expect(members.takeovers(client)).toEqual([]);
      members.resume(client, one);
    });

    test("after an upgrade names an absent member, and keeps public passwords until that has connected", () => {
      const members = new Members(seed);
      members.withSetting.add("server1");
      members.kill("server1");
      members.start();
      let client = members.open("server2");
      members.losePower();
      members.withSetting.clear();
      for (const name of members.ensemble.names) members.ensemble.host(name).disk.put(KEY, undefined);
      members.start("server2", "server3");
      client = members.resume(client, "server2");
      const { epoch } = members;
      for (const name of ["server2", "server3"])
        expect(members.statusOf(name)).toMatch(/^Warning: .*: server 1 has not connected since the upgrade$/);
      members.start();
      expect([members.epoch, isPublic(members.resume(client, "server1"))]).toEqual([epoch + 1, false]);
    });

    test("keeps its sessions if the next leader has lost its key", () => {
      const members = new Members(seed);
      const client = members.open("server1");
      members.host.wait(100);
      members.losePower();
      members.ensemble.host("server3").disk.put(KEY, undefined);
      members.start("server1", "server3");
      expect([members.leader, members.takeovers(client)]).toEqual(["server3", []]);
      members.resume(client, "server3");
    });

    test("keeps its sessions if the next leader has a key of its own that it could not replace", () => {
      const members = new Members(seed, ["server1", "server2"]);
      const client = members.open("server1");
      const { disk } = members.ensemble.host("server3");
      disk.put(KEY, new ServerBench().read(KEY));
      const heal = disk.fail({ verb: "rename", name: "sessionKey", error: "denied", times: Infinity });
      members.start();
      expect(members.statusOf("server3")).toMatch(/^Warning: this server cannot write the file sessionKey/);
      members.losePower();
      heal();
      members.start("server1", "server3");
      expect(members.leader).toBe("server3");
      members.resume(client, "server3");
    });

    test("keeps secret passwords if a quorum has lost the key while a member is absent", () => {
      const members = new Members(seed);
      const client = members.open("server1");
      members.host.wait(100);
      members.losePower();
      for (const name of ["server1", "server2"]) members.ensemble.host(name).disk.put(KEY, undefined);
      members.start("server1", "server2");
      expect([members.takeovers(client), members.takeovers(members.open("server1"))]).toEqual([[], []]);
    });

    test("writes the key again if another process has removed it", () => {
      const members = new Members(seed);
      const host = members.ensemble.host("server1");
      const files = () => [...host.disk.files(KEY), ...host.disk.files(FINGERPRINT)];
      const before = files();
      host.disk.removeBesideProcess([KEY, FINGERPRINT]);
      host.run(() => {});
      members.host.wait(10_000);
      expect([before.length, files()]).toEqual([2, before]);
    });

    test("keeps its sessions and takes writes if a member can never store the key", () => {
      const members = new Members(seed, ["server1", "server2"]);
      const client = members.open("server1");
      members.ensemble
        .host("server3")
        .disk.fail({ verb: "rename", name: "sessionKey", error: "denied", times: Infinity });
      members.start();
      members.kill(members.leader);
      members.host.wait(400);
      expect(members.takeovers(client)).toEqual([]);
      members.resume(client, "server3").call({ op: "create", path: "/written" });
    });

    test("does not call a session expired on a member whose leader is deposed, or on a read-only one", () => {
      const members = new Members(seed, [], { readOnlyModeEnabled: true });
      const { sessionId } = members.open(members.followers[0]!).session;
      const cutOff = members.leader;
      members.ensemble.isolate(cutOff);
      const resume = () =>
        members.host.connect(cutOff).sendConnect({ sessionId, passwd: new Uint8Array(16), readOnly: true });
      resume().expectClosed("a password that a later leader may have issued", 5000);
      members.host.wait(3000);
      const reader = members.host.connect(cutOff).sendConnect({ readOnly: true });
      const welcome = readConnectResponse(reader.frame("a read-only session"));
      expect(welcome.readOnly).toBe(true);
      expect(welcome.passwd).not.toEqual(publicPassword(welcome.sessionId));
      resume().expectClosed("a password that a read-only server cannot verify");
    });
  });
});
