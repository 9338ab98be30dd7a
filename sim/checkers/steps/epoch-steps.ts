/** Takes the specification's action for each write of an epoch file, as the disk shows it. */
import type { DiskOutcome } from "../../../core/actor.ts";
import { DATA_ROOT } from "../../../core/storage/disk/listing.ts";
import type { Server, State } from "../../spec/state.ts";
import { writeAcceptedEpoch, writeCurrentEpoch } from "../../spec/storage.ts";
import type { DiskRequest } from "../../world/disk/disk.ts";
import type { ReportStep, Steps } from "./steps.ts";
import type { ZabSteps } from "./zab-steps.ts";
import { formatServer } from "./zab-steps.ts";
import type { Finding } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

const FILES = ["acceptedEpoch", "currentEpoch"] as const;
type EpochFile = (typeof FILES)[number];

export class EpochSteps {
  readonly #steps: ZabSteps;
  /** The last currentEpoch that each server has put in place. It is checked then, since it may be durable at once. */
  readonly #adopting = new Map<string, number>();
  /** The same for currentEpoch.tmp, which a start relies on if it cannot read currentEpoch. */
  readonly #prepared = new Map<string, number>();
  /** The violation of such a write waits until the write has ended, so that a timeline shows it. */
  readonly #held = new Map<string, Parameters<ReportStep>>();
  /**
   * By server and file: a rename that the server does not rely on yet. If a sync fails it may reach the disk anyway,
   * but no peer has heard of it, so it is a step only if a restart finds it.
   */
  readonly #renamed = new Map<string, { readonly before: number; hasFailed: boolean }>();

  constructor(steps: ZabSteps) {
    this.#steps = steps;
  }

  onDiskOp(server: Server, { verb, name, otherName }: DiskRequest, { kind }: DiskOutcome): void {
    if (verb === "append" && name.endsWith("/currentEpoch.tmp")) return this.#onPreparing(server, name);
    if ((verb !== "rename" && verb !== "syncDirectory") || name === DATA_ROOT) return;
    for (const file of FILES) {
      const key = `${server.name} ${file}`;
      const write = this.#renamed.get(key);
      if (verb === "syncDirectory" && kind === "failed" && write !== undefined) {
        [server[file], write.hasFailed] = [write.before, true];
      } else if (verb === "rename" && kind !== "failed" && otherName.endsWith(`/${file}`)) {
        this.#renamed.set(key, { before: server[file], hasFailed: false });
        if (file === "currentEpoch") this.#onAdopting(server);
      }
    }
    if (verb === "syncDirectory" && kind !== "failed") this.#readDisk(server);
  }

  /** The server relies on its last write of `file` from now on. */
  relies(server: Server, file: EpochFile): void {
    if (file === "currentEpoch") this.#reportHeld(server.name);
    if (this.#renamed.delete(`${server.name} ${file}`)) this.#readDisk(server);
  }

  onExit(host: string): void {
    this.#reportHeld(host);
    for (const file of FILES) this.#renamed.delete(`${host} ${file}`);
  }

  take(steps: Steps<State>, server: Server, acceptedEpoch: number, currentEpoch: number, did: Finding | string): void {
    const { name } = server;
    if (acceptedEpoch !== server.acceptedEpoch) {
      steps.take(name, writeAcceptedEpoch, { server, epoch: acceptedEpoch }, () => [
        finding`${did} acceptedEpoch ${acceptedEpoch}`,
        formatServer(server),
      ]);
    }
    if (currentEpoch === server.currentEpoch) return;
    const args = { server, epoch: currentEpoch };
    const isWritten = currentEpoch === this.#adopting.get(name) || currentEpoch === this.#prepared.get(name);
    const isChecked = currentEpoch > server.currentEpoch && isWritten;
    if (isChecked) writeCurrentEpoch.effect!(args, steps.state);
    else
      steps.take(name, writeCurrentEpoch, args, () => [
        finding`${did} currentEpoch ${currentEpoch}`,
        formatServer(server),
      ]);
  }

  #readDisk(server: Server): void {
    const { name } = server;
    const epochIn = (file: EpochFile): number =>
      this.#renamed.get(`${name} ${file}`)?.hasFailed ? server[file] : this.#steps.setup.disks.epochOf(name, file);
    this.take(this.#steps, server, epochIn("acceptedEpoch"), epochIn("currentEpoch"), "writes");
  }

  #reportHeld(host: string): void {
    const [invariant, what] = this.#held.get(host) ?? [];
    if (this.#held.delete(host)) this.#steps.fail(invariant!, what!);
  }

  /** A start takes the temporary file's epoch only if it is the accepted one. */
  #onPreparing(server: Server, file: string): void {
    const epoch = Number(this.#steps.setup.disks.textOf(server.name, file));
    if (epoch !== server.acceptedEpoch || epoch <= server.currentEpoch) return;
    this.#checkAdoption(server, epoch);
    this.#prepared.set(server.name, epoch);
  }

  #onAdopting(server: Server): void {
    const steps = this.#steps;
    const epoch = steps.setup.disks.writtenEpochOf(server.name, "currentEpoch");
    // A removed file is written again with the value that it had.
    if (epoch === server.currentEpoch && steps.setup.disks.removals.suspended.has(server.name)) return;
    this.#checkAdoption(server, epoch);
    this.#adopting.set(server.name, epoch);
  }

  #checkAdoption(server: Server, epoch: number): void {
    const steps = this.#steps;
    // A leader's write may end after its role. A server that accepts a loss writes an epoch that it had before.
    const isLate = server.link === undefined && epoch > server.currentEpoch;
    const term = server.term ?? (isLate ? steps.lastTerms.get(server.name) : undefined);
    const violation = steps.firstViolationOf(() => {
      if (server.link !== undefined) steps.finishInstall(server.link);
      if (term !== undefined) steps.select(term, epoch);
      steps.check(server.name, writeCurrentEpoch, { server, epoch }, () => [
        finding`writes currentEpoch ${epoch}`,
        formatServer(server),
      ]);
    });
    if (violation !== undefined && !this.#held.has(server.name)) this.#held.set(server.name, violation);
  }
}
