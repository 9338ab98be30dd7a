import * as v from "valibot";
import { exactly, oneOf, text } from "../../base/schema.ts";
import { pick } from "../../base/random.ts";
import type { Prng } from "../../../core/base/prng.ts";
import { known } from "../effects.ts";
import type { FaultKind } from "../fault-kind.ts";

interface Group {
  readonly label: string;
  readonly names: RegExp;
  /** Only one of them, counted from the newest. */
  readonly nth?: number;
}

const [LOG, SNAPSHOT] = [/^log\./, /^snapshot\.(?!.*\.tmp$)/];
const GROUPS: Readonly<Record<RemoveFiles["files"], Group>> = {
  newestLog: { label: "newest log", names: LOG, nth: 1 },
  previousLog: { label: "previous log", names: LOG, nth: 2 },
  logs: { label: "logs", names: LOG },
  newestSnapshot: { label: "newest snapshot", names: SNAPSHOT, nth: 1 },
  snapshots: { label: "snapshots", names: /^snapshot\./ },
  epochs: { label: "epoch files", names: /Epoch/ },
  lineage: { label: "lineage", names: /^lineage/ },
  marks: { label: "marks", names: /^(newestLog|reached)\./ },
  all: { label: "files", names: /./ },
  directories: { label: "version-2 directories", names: /./ },
};
const REMOVABLE = Object.keys(GROUPS) as readonly RemoveFiles["files"][];

/**
 * Another process, such as a cleaner, removes files of a server that goes on running. `loseFiles` kills it first.
 *
 * It has no effect on a server that is still starting. A simulated server checks its files only once this fault has
 * been injected. `explore` removes files in one seed of eight, and in every seed if `--only` names the fault.
 */
export interface RemoveFiles {
  readonly kind: "removeFiles";
  readonly host: string;
  readonly files:
    | "newestLog"
    | "previousLog"
    | "logs"
    | "newestSnapshot"
    | "snapshots"
    | "epochs"
    | "lineage"
    | "marks"
    | "all"
    | "directories";
}

export const removeFiles: FaultKind<RemoveFiles> = {
  kind: "removeFiles",
  about: "another process removes `files` of a running server",
  schema: exactly({ kind: v.literal("removeFiles"), host: text, files: oneOf(REMOVABLE) }),
  example: { kind: "removeFiles", host: "server1", files: "directories" },
  traits: { targets: "servers", slows: "nothing", damagesDisk: false, restarts: false, isDeferred: false },
  // Only if the process ends before it has written the files again: see checkers/disk/removal-windows.ts.
  waives: () => ["uptime", "memory"],
  inject(world, fault) {
    const host = world.host(fault.host);
    if (!host.hasRecovered) return;
    host.disk.removeBesideProcess(removedBy(fault, host.disk.names()), fault.files === "directories");
    // The server's checks begin now, so the host has to read its deadline again.
    host.run(() => {});
  },
  effect: (world, { host }) => known(world.host(host).hasRecovered, host),
  withoutEffect: "the host was down, or still starting",
  format: ({ host, files }) => `another process removes ${host}'s ${GROUPS[files].label}`,
  draw: (prng, { servers }) => [{ fault: drawRemoval(prng, pick(prng, servers)) }],
};

export function drawRemoval(prng: Prng, host: string): RemoveFiles {
  return { kind: "removeFiles", host, files: pick(prng, REMOVABLE) };
}

export function removedBy({ files }: RemoveFiles, paths: readonly string[]): string[] {
  const { names, nth } = GROUPS[files];
  const all = paths.filter((path) => names.test(/^\w+\/version-2\/(.*)/.exec(path)?.[1] ?? ""));
  const zxidOf = (path: string): number => Number.parseInt(path.split(".")[1]!, 16);
  return nth === undefined ? all : all.sort((a, b) => zxidOf(b) - zxidOf(a)).slice(nth - 1, nth);
}
