import { expect, test } from "vitest";
import { NO_FACTS } from "../../../core/actor.ts";
import type { Facts } from "../../../core/actor.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { packZxid } from "../../../core/base/zxid.ts";
import { DEFAULT_ENSEMBLE_CONFIG, DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import type { EnsembleConfig, ServerConfig } from "../../../core/config.ts";
import { decodeUtf8, encodeUtf8 } from "../../../core/jute/utf8.ts";
import { QuorumConfig } from "../../../core/quorum/config.ts";
import { DynamicConfigFiles } from "../../../core/server/dynamic-config.ts";
import { editStaticConfig } from "../../../core/server/static-config.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";
import type { DiskIo, DiskJob } from "../../../core/storage/disk/disk-runner.ts";
import { DiskRunner, StorageError } from "../../../core/storage/disk/disk-runner.ts";
import { parsed, servers } from "../quorum/arbitraries.ts";

const runner = new DiskRunner();

const STATIC = `# ours
tickTime=2000
zookeeper.clientPort = 2181
server.1=a:2888:3888
 server.2 = b:2888:3888
# said twice
group.1=1:\\
  2
peerType=participant
clientPortListenBacklog=50`;

const V1 = packZxid(1, 0);
const V2 = packZxid(1, 9);

function configured(ensemble: Partial<EnsembleConfig> = {}): ServerConfig {
  const rest = { configFile: "zoo.cfg", configDirectory: "/etc/zk", ...ensemble };
  return { ...DEFAULT_SERVER_CONFIG, serverId: 1, ensemble: { ...DEFAULT_ENSEMBLE_CONFIG, ...rest } };
}

class ConfigDisk extends MemoryDisk {
  readonly said: unknown[];

  constructor(said: unknown[] = []) {
    const facts: Facts = { ...NO_FACTS, log: (level, message, fields) => said.push([level, message, fields]) };
    super(facts);
    this.said = said;
    this.write("conf/zoo.cfg", encodeUtf8(STATIC));
  }
  text(name: string): string {
    const bytes = this.read(`conf/${name}`);
    return decodeUtf8(bytes, 0, bytes.length);
  }
  shortNames(): string[] {
    return this.names().map((name) => name.slice("conf/".length));
  }
}

function start(ensemble: Partial<EnsembleConfig> = {}) {
  const [disk, files] = [new ConfigDisk(), new DynamicConfigFiles(configured(ensemble), runner)];
  const reconfigure = (proposed: QuorumConfig, active: QuorumConfig): void =>
    run(disk, (cx) => (files.propose(cx, proposed), files.activate(cx, active)));
  return { disk, files, reconfigure };
}

function run(disk: ConfigDisk, ...steps: ((cx: never) => void)[]): void {
  for (const step of steps) disk.event(step as never);
  disk.settle(runner);
}

test("dynamic config: a proposed configuration is stored with its version until it becomes active", () => {
  const { disk, files } = start();
  run(disk, (cx) => files.propose(cx, servers(3, V1)));
  expect(disk.text("zoo.cfg.dynamic.next")).toBe(servers(3, V1).text());
  expect(disk.text("zoo.cfg")).toBe(STATIC);
  disk.crash();
  expect(disk.shortNames()).toEqual(["zoo.cfg", "zoo.cfg.dynamic.next"]);
  expect(files.idle).toBe(true);

  const later = new DynamicConfigFiles(configured({ proposedMembers: servers(3, V1).text() }), runner);
  run(disk, (cx) => later.activate(cx, servers(3, V1)));
  expect(disk.shortNames()).toEqual(["zoo.cfg", "zoo.cfg.bak", "zoo.cfg.dynamic.100000000"]);
});

test("dynamic config: the active configuration gets its own file, and the static file points to it", () => {
  const { disk, files, reconfigure } = start();
  reconfigure(servers(3, V1), servers(3, V1));
  expect(disk.text("zoo.cfg.dynamic.100000000")).toBe(
    "server.1=a:2888:3888:participant;0.0.0.0:2181\nserver.2=b:2888:3888:participant;0.0.0.0:2181\n" +
      "server.3=c:2888:3888:participant;0.0.0.0:2181\n",
  );
  expect(disk.text("zoo.cfg")).toBe(
    "# ours\ntickTime=2000\n# said twice\nclientPortListenBacklog=50\ndynamicConfigFile=/etc/zk/zoo.cfg.dynamic.100000000\n",
  );
  expect(disk.text("zoo.cfg.bak")).toBe(STATIC);
  expect(disk.shortNames()).toEqual(["zoo.cfg", "zoo.cfg.bak", "zoo.cfg.dynamic.100000000"]);

  // The next one takes its place; what the administrator wrote is kept all the same.
  run(disk, (cx) => files.activate(cx, servers(4, V2)));
  expect(disk.text("zoo.cfg")).toMatch(/\ndynamicConfigFile=\/etc\/zk\/zoo.cfg.dynamic.100000009\n$/);
  expect(disk.text("zoo.cfg").match(/dynamicConfigFile/g)).toHaveLength(1);
  expect(disk.text("zoo.cfg.bak")).toBe(STATIC);
  expect(disk.said).toEqual([]);
});

test("dynamic config: clientPort stays in the static file while this server's entry has no client port", () => {
  const { disk, files } = start({ configDirectory: undefined });
  const config = parsed("server.1=a:2888:3888,server.2=b:2888:3888;2182").withVersion(V1);
  run(disk, (cx) => files.activate(cx, config));
  expect(disk.text("zoo.cfg")).toBe(
    "# ours\ntickTime=2000\nzookeeper.clientPort = 2181\n# said twice\nclientPortListenBacklog=50\n" +
      "dynamicConfigFile=zoo.cfg.dynamic.100000000\n",
  );
});

test("dynamic config: nothing is written if the server has no configuration file", () => {
  const { disk, files, reconfigure } = start({ configFile: undefined });
  reconfigure(servers(3, V1), servers(3, V1));
  expect([disk.trace, files.idle]).toEqual([[], true]);
});

test("dynamic config: a crash at any point leaves a complete configuration on disk, and does not lose the newer one", () => {
  const old = servers(3, V1);
  const next = servers(4, V2);
  for (let completed = 0; completed < 40; completed++) {
    const disk = new ConfigDisk();
    const before = new DynamicConfigFiles(configured(), runner);
    run(disk, (cx) => before.activate(cx, old));
    const files = new DynamicConfigFiles(configured(), runner);
    run(disk, (cx) => files.propose(cx, next));
    disk.event((cx) => files.activate(cx, next));
    for (let i = 0; i < completed && disk.pendingCount > 0; i++) disk.completeOne(runner);
    const finished = disk.pendingCount === 0;
    disk.crash(() => completed % 3);

    const named = /^dynamicConfigFile=\/etc\/zk\/(.*)$/m.exec(disk.text("zoo.cfg"))![1]!;
    expect([named, disk.text("zoo.cfg").startsWith("# ours\ntickTime=2000\n")]).toEqual([named, true]);
    const version = named.slice(named.lastIndexOf(".") + 1);
    const inForce = parsed(`${disk.text(named)}version=${version}`);
    expect(inForce.text()).toBe((inForce.version === V1 ? old : next).text());
    if (inForce.version === V1) expect(disk.text("zoo.cfg.dynamic.next")).toBe(next.text());
    if (finished) expect(inForce.version).toBe(V2);
  }
});

test("dynamic config: activating an older configuration keeps a newer proposed one", () => {
  const { disk, reconfigure } = start();
  reconfigure(servers(4, V2), servers(3, V1));
  const restarted = new DynamicConfigFiles(configured({ proposedMembers: servers(4, V2).text() }), runner);
  run(disk, (cx) => restarted.activate(cx, servers(3, V1)));
  expect(disk.text("zoo.cfg.dynamic.next")).toBe(servers(4, V2).text());
  expect(disk.shortNames()).toContain("zoo.cfg.dynamic.100000000");
});

test("dynamic config: if the disk is slower than the reconfigs, only the newest configuration is written", () => {
  const { disk, files } = start();
  disk.event((cx) => {
    for (let i = 1; i <= 5; i++) {
      const config = servers(2 + i, packZxid(1, i));
      files.propose(cx, config);
      files.activate(cx, config);
    }
    files.propose(cx, servers(3, V2));
  });
  disk.settle(runner);
  // The first was under way already.
  expect(disk.shortNames()).toEqual(["zoo.cfg", "zoo.cfg.bak", "zoo.cfg.dynamic.100000005", "zoo.cfg.dynamic.next"]);
});

test("dynamic config: a disk error is logged, and the next configuration is written again", () => {
  const { disk, files } = start();
  disk.capacity = STATIC.length;
  run(disk, (cx) => files.activate(cx, servers(3, V1)));
  expect(disk.said).toMatchObject([
    [
      "warn",
      "the configuration of the ensemble could not be written",
      { what: "in force", version: "100000000", failure: expect.any(String) },
    ],
  ]);
  expect(disk.text("zoo.cfg")).toBe(STATIC);
  disk.capacity = Infinity;
  run(disk, (cx) => files.activate(cx, servers(3, V2)));
  expect(disk.shortNames()).toContain("zoo.cfg.dynamic.100000009");

  disk.delete("conf/zoo.cfg");
  run(disk, (cx) => files.activate(cx, servers(3, (V2 + 1) as Zxid)));
  expect(disk.said).toHaveLength(2);
  expect(disk.event((cx) => runner.onDiskDone(cx, 9999 as never, { kind: "synced" }))).toBe(false);
});

test("dynamic config: a failed write is repeated on request, and a second failure is thrown", () => {
  const { disk, files } = start();
  const repeat = (): unknown => {
    let result: unknown = "running";
    function* job(io: DiskIo): DiskJob {
      yield* files.makeDurable(io);
      yield* files.repeatFailedWrite(io);
    }
    const running = disk.event((cx) => runner.run(cx, job, (_, error) => void (result = error)));
    disk.settle(runner);
    disk.advance(1);
    disk.event((cx) => running.onDeadline(cx));
    return result;
  };
  disk.capacity = STATIC.length;
  run(disk, (cx) => files.activate(cx, servers(3, V1)));
  expect(repeat()).toBeInstanceOf(StorageError);
  disk.capacity = Infinity;
  expect(repeat()).toBeUndefined();
  expect(disk.text("zoo.cfg")).toContain("zoo.cfg.dynamic.100000000");
  disk.capacity = 0;
  expect(repeat()).toBeUndefined();
});

test("dynamic config: the static file's other lines are preserved byte for byte", () => {
  const bytes = Uint8Array.of(
    0xef,
    0xbb,
    0xbf,
    ...encodeUtf8("server.1=a:\\\r\n1:2\r\n!x\\\r\nserver.2=b:1:2\r\nsecureClientPort=1\n# \n"),
    0xe9,
  );
  const path = "C:\\zk\\zoo.cfg.dynamic.1";
  const edited = editStaticConfig(bytes, path, true);
  expect(edited).toEqual(
    Uint8Array.of(
      ...encodeUtf8("!x\\\r\nsecureClientPort=1\n# \n"),
      0xe9,
      ...encodeUtf8("\ndynamicConfigFile=C:\\\\zk\\\\zoo.cfg.dynamic.1\n"),
    ),
  );
  expect(editStaticConfig(new Uint8Array(0), "d", false)).toEqual(encodeUtf8("dynamicConfigFile=d\n"));
  // A second pass replaces only the name.
  const again = editStaticConfig(edited, "e", true);
  expect(decodeUtf8(again, 0, again.length)).toMatch(/\ndynamicConfigFile=e\n$/);
  expect("error" in QuorumConfig.parse(decodeUtf8(again, 0, again.length))).toBe(true);
});

test("dynamic config: a secure client port that the member's line has is dropped from the static file", () => {
  const edited = editStaticConfig(encodeUtf8("secureClientPort=1\rclientPort=2\rpeerType=\\"), "d", false, true);
  expect(decodeUtf8(edited, 0, edited.length)).toBe("clientPort=2\rdynamicConfigFile=d\n");
});

test.each(["", "\n", "\n\nserver.1=a:1:2"])("dynamic config: a backslash before %j swallows no key", (rest) => {
  const edited = editStaticConfig(encodeUtf8(`a=b\\${rest}`), "d", false);
  expect(edited).toEqual(encodeUtf8("a=b\\\n\ndynamicConfigFile=d\n"));
});
