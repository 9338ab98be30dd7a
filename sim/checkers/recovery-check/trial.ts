/** Starts a server on a crashed copy of a disk, in a simulator of its own, so that the run goes on untouched. */
import type { Actor } from "../../../core/actor.ts";
import type { Prng } from "../../../core/base/prng.ts";
import { pick } from "../../base/random.ts";
import type { Disk } from "../../world/disk/disk.ts";
import type { SimHost } from "../../world/host/host.ts";
import { World } from "../../world/world.ts";
import { ambiguousHoleIn } from "./holes.ts";
import type { Crash } from "./sampling.ts";

const HISTORY_FILE = /^\w+\/version-2\/(log|snapshot)\.[0-9a-f]+(\.gz|\.snappy)?$/;
const HISTORY_MARK = /\/(newestLog|reached)\./;
/** A recovery of a small history takes a few dozen events. */
const EVENTS_BEFORE_SECOND_CRASH = 60;
/** A start begins with one read, or two on a standalone server, after which a crash changes nothing. */
const EVENTS_OF_A_READ = 2;
const EVENTS_MAX = 1_000_000;

export interface Original<Server> {
  readonly disk: Disk;
  readonly oneVolume: boolean;
  readonly isStandalone: boolean;
  readonly boot: (disk: Disk, lostPower: boolean) => Server;
}

export interface Trial<Server> {
  readonly server: Server;
  /** The last zxid that it recovered. -1 if it found no history that it can use. */
  readonly zxid: number;
  /** With a second crash after the recovery: what the first one had found. */
  readonly before: number | undefined;
  /** Why it exited, or the first error that it logged. */
  readonly complaint: string | undefined;
  readonly hasExited: boolean;
  readonly hasThrown: boolean;
  /** It has neither recovered nor exited. */
  readonly isStuck: boolean;
  readonly lostFile: string | undefined;
  /** This power loss or an earlier one has left a hole that corruption explains too. */
  readonly looksDamaged: boolean;
}

export function tryRecovery<Server extends Actor>(original: Original<Server>, crash: Crash, prng: Prng): Trial<Server> {
  const world = new World({ seed: 0 });
  let lostPower = crash.power !== undefined;
  let server!: Server;
  let zxid: number | undefined;
  let complaint: string | undefined;
  const boot = (): Actor => (server = original.boot(host.disk, lostPower));
  const host: SimHost = world.addHost({ name: "copy", boot, oneVolume: original.oneVolume });
  world.hear({
    onRecovered: (_host, last) => void (zxid = last),
    onLog(_host, level, message, fields = {}) {
      if (level === "error") complaint ??= typeof fields["damage"] === "string" ? fields["damage"] : message;
    },
  });
  const start = (events: number): number | undefined => {
    zxid = complaint = undefined;
    host.start();
    world.run({ events, when: () => zxid !== undefined || !host.running });
    return zxid;
  };

  original.disk.forkInto(host.disk);
  host.disk.crash(crash.power, prng);
  const looksDamaged = ambiguousHoleIn(host.disk) !== undefined;
  const files = crash.losesFile === true ? host.disk.names().filter((name) => HISTORY_FILE.test(name)) : [];
  // Without its only file and without a mark, a standalone server has an empty directory, and rightly starts anew.
  const mayEmpty = original.isStandalone && !host.disk.names().some((name) => HISTORY_MARK.test(name));
  const lostFile = files.length < (mayEmpty ? 2 : 1) ? undefined : pick(prng, files);
  if (lostFile !== undefined) host.disk.put(lostFile, undefined);
  const readEvents = EVENTS_OF_A_READ * (original.isStandalone ? 2 : 1);
  const first = start(crash.again === "during" ? readEvents + prng.below(EVENTS_BEFORE_SECOND_CRASH) : EVENTS_MAX);
  if (crash.again !== undefined && host.running) {
    host.crash(crash.again === "during" ? "prefix" : "nothing", prng);
    lostPower = true;
    start(EVENTS_MAX);
  }
  const { exit } = host;
  if (exit?.kind === "halted") complaint = exit.reason;
  if (exit?.kind === "threw") complaint = exit.error instanceof Error ? exit.error.message : String(exit.error);
  const isStuck = zxid === undefined && host.running;
  const ending = { complaint, hasExited: zxid === undefined, hasThrown: exit?.kind === "threw", isStuck };
  return {
    server,
    zxid: zxid ?? -1,
    before: crash.again === undefined ? undefined : first,
    ...ending,
    lostFile,
    looksDamaged,
  };
}
