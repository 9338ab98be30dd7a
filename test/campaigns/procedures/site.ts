/** Members of one kind whose directories can be saved and put back, and what their clients and files show. */
import fs from "node:fs";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import type { Counts } from "../../interop/support/deployment.ts";
import { logsOf, scriptOf, served, stop, stored, TIMEOUT, write } from "../../interop/support/deployment.ts";
import { Ensemble, type Member } from "../../interop/support/ensemble.ts";
import { run } from "../../interop/support/processes.ts";
import { needsInitialize } from "../../interop/support/samples.ts";
import { DEFAULTS, linesOf, type Settings } from "../../interop/support/servers.ts";
import { COMMAND } from "../../support/project.ts";
import { until } from "../../support/until.ts";
import { classify, type Outcome } from "./verdict.ts";

const TICKS: Settings = { tickTime: 250, initLimit: 16, syncLimit: 12, maxSessionTimeout: 60_000 };
/** A member waits if no role changes for this long. The longest timer of a start is twice `initLimit`. */
const QUIET_MS = 10_000;
const POLL_MS = 150;
const NODES = 5;
/** Apache's learner exits with this code if it is told to truncate and has no log, as after a seed from one snapshot. */
const CANNOT_TRUNCATE = 13;

export class Site {
  readonly ensemble: Ensemble;
  readonly #settings: Settings;
  readonly #acknowledged: Counts = {};
  #modes: readonly (string | undefined)[] = [];

  constructor(ensemble: Ensemble, settings: Settings = {}) {
    this.ensemble = ensemble;
    this.#settings = { ...DEFAULTS, ...TICKS, standaloneEnabled: false, ...settings };
  }

  members(ids: readonly number[]): Member[] {
    return ids.map((id) => this.ensemble.member(id));
  }

  /** Writes a new zoo.cfg for each of `ids`. */
  configure(ids: readonly number[], listed = ids): void {
    const servers = this.members(listed).map((member) => Ensemble.lineOf(member));
    for (const member of this.members(ids)) {
      const { directory, dataDir, configFile } = member;
      for (const name of fs.readdirSync(directory))
        if (name.startsWith("zoo.cfg")) fs.rmSync(path.join(directory, name));
      const lines = linesOf({ ...this.#settings, dataDir, dataLogDir: logsOf(member), clientPort: member.clientPort });
      fs.writeFileSync(configFile, [...lines, ...servers, ""].join("\n"));
    }
  }

  /** Allows their first startup, if the settings need that. */
  async initialize(ids: readonly number[]): Promise<void> {
    if (!needsInitialize(this.#settings)) return;
    for (const id of ids) await this.shell(id, `${scriptOf("checkMounts")}\n${scriptOf("initialize")}`);
  }

  async serve(ids: readonly number[]): Promise<void> {
    for (const member of this.members(ids)) if (!member.running) member.launch();
    await this.ensemble.awaitServing(TIMEOUT, this.members(ids));
  }

  /** The members serve for one epoch, all get the nodes of `label`, and they stop. */
  async epoch(ids: readonly number[], label?: string): Promise<void> {
    const members = this.members(ids);
    await this.serve(ids);
    if (label !== undefined) {
      await write(members[0]!, label, NODES);
      this.#acknowledged[label] = NODES;
    }
    for (const member of members) await served(member);
    await stop(...members);
  }

  #saved(name: string, id: number): string {
    return path.join(this.ensemble.directory, name, String(id));
  }

  /** Copies the configuration and volumes of all members, which are stopped. */
  save(name: string): void {
    for (const { id, directory } of this.ensemble.members) replace(this.#saved(name, id), directory);
  }

  restore(name: string, ids = this.ensemble.members.map(({ id }) => id)): void {
    for (const { id, directory } of this.members(ids)) replace(directory, this.#saved(name, id));
  }

  /** Gives them new volumes. */
  async wipe(ids: readonly number[]): Promise<void> {
    for (const member of this.members(ids)) {
      for (const volume of [member.dataDir, logsOf(member)]) fs.rmSync(volume, { recursive: true, force: true });
      await this.shell(member.id, scriptOf("writeId"));
    }
  }

  /** Gives a member new volumes, and the backup of member 1 that was saved as `name`. */
  async seed(id: number, name: string): Promise<void> {
    await this.wipe([id]);
    const from = (volume: string): string => path.join(this.#saved(name, 1), volume, "version-2");
    const { code, output } = await this.shell(id, scriptOf("copy"), {
      FROM_DATA: from("data"),
      FROM_LOGS: from("logs"),
    });
    if (code !== 0) throw new Error(`the backup is refused: ${output}`);
  }

  /** Runs a command beside a member, with the manual's variables. */
  shell(id: number, script: string, variables: Record<string, string> = {}): ReturnType<typeof run> {
    const member = this.ensemble.member(id);
    const own = { CFG: member.configFile, DATA: member.dataDir, LOGS: logsOf(member), LINE: Ensemble.lineOf(member) };
    const env = { ...own, ID: String(id), ADMIN: "super:adm", NODE: process.execPath, COMMAND, ...variables };
    return run("sh", ["-uc", `vivarium() { "$NODE" "$COMMAND" "$@"; }\n${script}`], { cwd: member.directory, env });
  }

  /** Starts or restarts the members at once. */
  async start(ids: readonly number[]): Promise<void> {
    const members = this.members(ids);
    await stop(...members);
    for (const member of members) member.launch();
    const isUp = async (member: Member): Promise<boolean> => !member.running || member.listens();
    for (const member of members) await until(`member ${member.id} listens`, () => isUp(member), TIMEOUT);
    await this.settle();
  }

  /** Returns when all running members serve, or when no role has changed for {@link QUIET_MS}. */
  async settle(): Promise<void> {
    const end = performance.now() + 2 * TIMEOUT;
    for (let since = performance.now(); performance.now() < end; await pause(POLL_MS)) {
      const running = this.ensemble.members.filter((member) => member.running).length;
      const last = this.#modes;
      const modes = (this.#modes = await this.ensemble.modes());
      // No row has a quorum of one.
      if (running < 2) return;
      if (modes.join() !== last.join()) since = performance.now();
      else if (modes.includes("leader") && modes.filter(Boolean).length === running) return;
      else if (performance.now() - since > QUIET_MS) return;
    }
    throw new Error("the members keep changing their roles");
  }

  /** Whether the member served when the ensemble last settled. */
  serves(id: number): boolean {
    return this.#modes[id - 1] !== undefined;
  }

  /** Stops the leader, if there is one, and starts it again after the others' election, as it does a member that exited. */
  async elect(): Promise<void> {
    const leader = this.ensemble.members[this.#modes.indexOf("leader")];
    if (leader === undefined) return;
    const exited = this.ensemble.members.filter(cannotTruncate);
    await leader.stop();
    await this.settle();
    await this.start([leader.id]);
    for (const { id } of exited) await this.start([id]);
  }

  /** Reads each member's tree in a new session, which also takes a commit. An election meanwhile repeats the reading. */
  observe(ids: readonly number[]): Promise<Outcome> {
    const members = this.members(ids);
    const read = async (): Promise<Outcome | undefined> => {
      const ended = members.find((member) => !member.running && !cannotTruncate(member));
      if (ended !== undefined) throw new Error(`member ${ended.id} ended with ${ended.exitCode}`);
      const trees = await Promise.allSettled(
        members.map(async (member) => (this.serves(member.id) ? served(member) : undefined)),
      );
      const values = trees.flatMap((tree) => (tree.status === "fulfilled" ? [tree.value] : []));
      const isSettled = values.length === members.length && (await this.ensemble.modes()).join() === this.#modes.join();
      const files = (): Counts[] => members.flatMap((member) => Object.values(stored(member)));
      if (!isSettled) {
        await this.settle();
        return undefined;
      }
      const outcome = classify(this.#acknowledged, values, files());
      return outcome === "apart" && members.some(cannotTruncate) ? "exits" : outcome;
    };
    return until("the members that serve can be read", read, 2 * TIMEOUT);
  }
}

function cannotTruncate({ kind, running, exitCode }: Member): boolean {
  return kind === "apache" && !running && exitCode === CANNOT_TRUNCATE;
}

/** Leaves out the server's output. */
function replace(directory: string, from: string): void {
  fs.rmSync(directory, { recursive: true, force: true });
  fs.cpSync(from, directory, {
    recursive: true,
    preserveTimestamps: true,
    filter: (file) => path.basename(file) !== "out",
  });
}
