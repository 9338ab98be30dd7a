/** What goes wrong with disks, seen by a host that writes a letter every 10 ms and syncs it. */
import { expect, test } from "vitest";
import type { Actor, DirectoryName, FileName, Millis } from "../../../core/actor.ts";
import type { Peer } from "../../../core/server/peer/peer.ts";
import type { Fault, ScheduledFault } from "../../../sim/index.ts";
import { FAST_DISK } from "../../../sim/world/disk/disk.ts";
import { Simulator } from "../../../sim/index.ts";
import { idle } from "../../../core/own-actor.ts";
import { ascii } from "../../support/bytes.ts";
import { settledEnsemble, ticking } from "../../support/simulated.ts";

const LOG = "log/version-2/log.1" as FileName;
const CONFIG = "conf/zoo.cfg" as FileName;
const LETTERS = "abcdefghijklmnopqrstuvwxyz";

/** `synced` has the instants at which syncs were reported. */
function writer(faults: readonly ScheduledFault[], until: Millis): { world: Simulator; log: string; synced: number[] } {
  const synced: number[] = [];
  const world = new Simulator({ seed: 1, faults });
  let written = 0;
  const boot = (): Actor => ({
    ...ticking(10, (cx) => {
      cx.append(LOG, ascii(LETTERS[written++]!));
      cx.sync(LOG);
      cx.syncDirectory("log/version-2" as DirectoryName);
    }),
    onStarted(cx) {
      cx.append(CONFIG, ascii("x"));
      cx.sync(CONFIG);
      cx.syncDirectory("conf" as DirectoryName);
    },
    // The first two are the configuration's.
    onDiskDone: (_cx, op) => void (op > 2 && synced.push(Math.floor(world.now / 1000))),
  });
  world.addHost({ name: "one", boot }).start();
  world.run({ until });
  return { world, log: textOf(world, LOG), synced };
}
function textOf(world: Simulator, name: string): string {
  const file = world.host("one").disk.file(name);
  return file === undefined ? "-" : String.fromCharCode(...file.read(0, file.size)).replaceAll("\0", ".");
}
const powerLoss: Fault = { kind: "crash", host: "one", power: "nothing", seed: 1, down: Infinity };

test("slowDisk: delays operations until the fault ends", () => {
  // The directory's sync waits for the file's.
  const { synced } = writer([{ when: { at: 25 }, fault: { kind: "slowDisk", host: "one", by: 4, lasts: 30 } }], 90);
  expect(synced.map((at) => at % 10)).toEqual([0, 0, 0, 0, 0, 0, 4, 8, 4, 8, 4, 8, 0, 0, 0, 0, 0, 0]);
});

test("lyingSync: a power loss while fsync is ignored loses synced data, and a later one does not", () => {
  const lying: ScheduledFault = { when: { at: 25 }, fault: { kind: "lyingSync", host: "one", lasts: 30 } };
  expect(writer([], 48).log).toBe("abcde");
  expect(writer([{ when: { at: 47 }, fault: powerLoss }], 48).log).toBe("abcde");
  expect(writer([lying, { when: { at: 47 }, fault: powerLoss }], 48).log).toBe("abc");
  expect(writer([lying, { when: { at: 57 }, fault: powerLoss }], 58).log).toBe("abcdef");
  // The server notices nothing until a power loss.
  expect(writer([lying, { when: { at: 47 }, fault: { ...powerLoss, power: "everything" } }], 48).log).toBe("abcde");
});

test("a misdirected write overwrites another offset, and leaves zeros at its own", () => {
  const astray: Fault = { kind: "misdirect", host: "one", name: "/log.", to: 4 };
  expect(writer([{ when: { at: 25 }, fault: astray }], 48).log).toBe("adc.e");
});

test("bit rot corrupts one byte of the newest file that matches the fault's name", () => {
  const rot: Fault = { kind: "rot", host: "one", name: "/log.", offset: 10, mask: 0x20 };
  expect(writer([{ when: { at: 25 }, fault: rot }], 48).log).toBe("aBcde");
  expect(writer([{ when: { at: 25 }, fault: { ...rot, name: "/snapshot." } }], 48).log).toBe("abcde");
});

test("loseDisk wipes all but the configuration, and oldDisk rolls the disk back to an earlier copy", () => {
  const lost = writer([{ when: { at: 25 }, fault: { kind: "loseDisk", host: "one", down: 10 } }], 58);
  expect([lost.log, textOf(lost.world, CONFIG), lost.world.host("one").runs]).toEqual(["def", "xx", 2]);
  const old = writer([{ when: { at: 25 }, fault: { kind: "oldDisk", host: "one", age: 20, down: 1 } }], 58);
  expect(old.log).toBe("abcfg");
  expect(old.world.host("one").runs).toBe(2);
});

test("diskFull: overlapping faults keep the disk full, and healing restores only its original capacity", () => {
  const world = new Simulator({ seed: 1 });
  const disk = { ...FAST_DISK, capacity: 8 };
  const host = world.addHost({ name: "one", boot: () => idle, disk });
  host.start();
  const written = (at: Millis): number => {
    const name = `log/version-2/log.${at}` as FileName;
    world.at(at, () => host.run((cx) => cx.append(name, ascii(LETTERS))));
    world.run({ until: at + 5 });
    return textOf(world, name).length;
  };
  world.strike({ kind: "diskFull", host: "one", room: 3, lasts: 10 });
  world.strike({ kind: "diskFull", host: "one", room: 5, lasts: 40 });
  expect([written(2), written(20), written(50)]).toEqual([3, 2, 3]);
});

test("diskError: appends after a failed one are dropped until a slowed process has handled the failure", () => {
  const world = new Simulator({ seed: 1 });
  const heard: string[] = [];
  const host = world.addHost({
    name: "one",
    boot: () => ({ ...idle, onDiskDone: (_cx, _op, { kind }) => void heard.push(kind) }),
  });
  host.start();
  world.strike({ kind: "slowProcess", host: "one", by: 5, lasts: Infinity });
  world.strike({ kind: "diskError", host: "one", verb: "append", name: "/log.", error: "io", times: 1 });
  for (const letter of LETTERS.slice(0, 8)) {
    world.at(1, () => host.run((cx) => void (heard.length === 0 && (cx.append(LOG, ascii(letter)), cx.sync(LOG)))));
  }
  world.run({ until: 200 });
  expect(heard[0]).toBe("failed");
  expect(textOf(world, LOG)).toBe("");
});

test("loseDisk: a wiped server gets all data back from the other members", () => {
  const ensemble = settledEnsemble({}, 5000);
  const [follower] = ensemble.voters.filter((name) => name !== ensemble.leader());
  ensemble.strike({ kind: "loseDisk", host: follower!, down: 2000 });
  expect([...ensemble.host(follower!).disk.files()]).toEqual([]);
  expect(ensemble.settle(8000)).toBe(true);
  const digests = ensemble.names.map((name) => (ensemble.host(name).actor as Peer).database!.tree.treeDigest.to53());
  expect(new Set(digests).size).toBe(1);
});
