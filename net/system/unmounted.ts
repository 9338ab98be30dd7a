/** Finds the lines of /etc/fstab on which a path depends, and whose file systems are not mounted. Only reads. */
import fs from "node:fs";
import path from "node:path";
import type { FstabEntry, Mount } from "./mount-table.ts";

export interface Unmounted {
  readonly entry: FstabEntry;
  /** A bind mount that shows a directory under `entry`'s mount point. It does so even after `entry` is mounted. */
  readonly earlyBind?: FstabEntry;
}

/** As in Linux. */
const LINKS_MAX = 40;
/** The types of file systems in which a look-up may wait for a server, or mount something. */
const MAY_BLOCK = /^(autofs|nfs|cifs|smb|ceph|fuse|9p|lustre|afs)/;

/**
 * In the order in which to mount them. `file` need not exist. `readMounts`
 * returns nothing without /proc, and device numbers then decide.
 */
export function findUnmounted(file: string, fstab: readonly FstabEntry[], readMounts: () => Mount[]): Unmounted[] {
  if (fstab.length === 0) return [];
  // This comes first, because it sets off any automount.
  const own = new Set(resolve(file).steps);
  const table = new MountTable(readMounts());
  // A dead network mount that the path does not use must not hold up a start.
  const mayRead = (step: string): boolean => own.has(step) || !table.mayBlock(step);
  const listed = fstab.map((entry) => ({ entry, point: resolve(entry.point, mayRead).target }));
  // Whatever the process runs from is its root, also in a container or a chroot.
  const listedOn = (steps: readonly string[]): typeof listed =>
    steps.flatMap((step) => listed.filter(({ point }) => point === step && point !== "/"));
  const seen = new Set<string>();

  function* check(at: string): Generator<Unmounted> {
    const { steps } = resolve(at);
    for (const { entry, point } of listedOn(steps)) {
      if (seen.has(point)) continue;
      seen.add(point);
      // The path is on a volume of its own, as in a container whose image has an fstab. This mount would hide that one.
      if (steps.some((step) => step.startsWith(`${point}/`) && table.hasVolumeAt(step))) continue;
      if (!table.isMounted(entry, point)) {
        if (entry.bound !== undefined) yield* check(entry.bound);
        yield { entry };
      } else if (entry.bound !== undefined) {
        const source = resolve(entry.bound);
        const disk = listedOn(source.steps).find(
          (one) => one.point !== point && !isSelfMount(one.entry) && table.showsUnder(point, source.target, one.point),
        );
        if (disk !== undefined) yield { entry: disk.entry, earlyBind: entry };
      }
    }
  }
  return [...check(file)];
}

/** Whether the line may mount the very directory that lies under its mount point, as a nested subvolume does. */
function isSelfMount({ type, bound, point }: FstabEntry): boolean {
  return type === "btrfs" || (bound !== undefined && resolve(bound).target === resolve(point).target);
}

class MountTable {
  readonly #all: readonly Mount[];

  constructor(all: readonly Mount[]) {
    this.#all = all;
  }

  /** An automount point counts, because a use of it either mounts the disk or fails. */
  isMounted(entry: FstabEntry, point: string): boolean {
    if (this.#all.length === 0) return seemsMounted(entry, point);
    return this.hasVolumeAt(point) || (this.#at(point).length > 0 && this.#mayBeOwn(entry, point));
  }

  mayBlock(file: string): boolean {
    return MAY_BLOCK.test(this.#holding(file)?.type ?? "");
  }

  /** systemd's sandbox binds directories onto themselves, and that brings no disk. */
  hasVolumeAt(point: string): boolean {
    return this.#at(point).some((mount) => !shows(mount, point, this.#parentOf(mount)));
  }

  /** Whether the mount at `point` shows `source` as it is without a mount at `diskPoint`. */
  showsUnder(point: string, source: string, diskPoint: string): boolean {
    const under = this.#holding(path.dirname(diskPoint));
    const top = this.#at(point).at(-1);
    return top !== undefined && shows(top, source, under);
  }

  #mayBeOwn(entry: FstabEntry, point: string): boolean {
    if (entry.type !== "btrfs") return isSelfMount(entry);
    return this.#at(point).some(({ type }) => type === "btrfs");
  }

  /** The topmost comes last. */
  #at(point: string): Mount[] {
    return this.#all.filter((mount) => mount.point === point && !this.#isHidden(mount));
  }

  #holding(directory: string): Mount | undefined {
    return this.#at(directory).at(-1) ?? (directory === "/" ? undefined : this.#holding(path.dirname(directory)));
  }

  #parentOf(mount: Mount): Mount | undefined {
    return this.#all.find((other) => other.id === mount.parent && other !== mount);
  }

  /** A later mount on a directory above hides a mount, which stays in the table. */
  #isHidden(mount: Mount): boolean {
    const isCovered = this.#all.some(
      (other) => other.parent === mount.parent && mount.point.startsWith(`${other.point}/`),
    );
    const parent = this.#parentOf(mount);
    return isCovered || (parent !== undefined && this.#isHidden(parent));
  }
}

/** Whether `mount` shows the directory that `holder` has at the path `directory`. */
function shows(mount: Mount, directory: string, holder: Mount | undefined): boolean {
  return (
    mount.device === holder?.device && mount.root === path.join(holder.root, path.relative(holder.point, directory))
  );
}

/** True if it cannot be told. */
function seemsMounted({ bound }: FstabEntry, point: string): boolean {
  try {
    const [own, parent, source] = [point, path.dirname(point), bound ?? point].map((one) =>
      fs.statSync(one, { bigint: true, throwIfNoEntry: false }),
    );
    if (own === undefined) return false;
    return own.dev !== parent?.dev || (bound !== undefined && own.dev === source?.dev && own.ino === source.ino);
  } catch {
    return true;
  }
}

/** As `realpath`, but it follows dangling links, and goes on where the path ends. `steps` has every name on the way. */
function resolve(
  file: string,
  mayRead: (step: string) => boolean = () => true,
): { readonly target: string; readonly steps: readonly string[] } {
  const names = file.split("/");
  const steps: string[] = [];
  let target = "/";
  for (let links = 0; names.length > 0;) {
    const step = path.join(target, names.shift()!);
    steps.push(step);
    const link = links < LINKS_MAX && mayRead(step) ? linkAt(step) : undefined;
    if (link === undefined) target = step;
    else {
      links++;
      names.unshift(...link.split("/"));
      if (link.startsWith("/")) target = "/";
    }
  }
  return { target, steps };
}

function linkAt(file: string): string | undefined {
  try {
    return fs.readlinkSync(file);
  } catch {
    return undefined;
  }
}
