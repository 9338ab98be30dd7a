/**
 * An operator's actions on real members: writing zoo.cfg, starting them in order, and running the commands of
 * the runbooks.
 */
import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished } from "vitest";
import type { ZooKeeper } from "../../../core/client/index.ts";
import { ASK_WHY } from "../../../core/protocol/words.ts";
import { connect } from "../../../net/client/client.ts";
import { blocksOf } from "../../docs/blocks.ts";
import { sectionOf } from "../../docs/pages.ts";
import { COMMAND } from "../../support/project.ts";
import { until } from "../../support/until.ts";
import type { Member } from "./ensemble.ts";
import type { Settings } from "./servers.ts";
import { Ensemble, QUICK } from "./ensemble.ts";
import { fourLetterWord, freePort, Process, run } from "./processes.ts";
import { DEFAULTS, type ServerKind, linesOf } from "./servers.ts";

export const TIMEOUT = 60_000;
export const RECONFIG: Settings = { reconfigEnabled: true, standaloneEnabled: false };
/** By the label of each {@link write}: how many of its nodes are found. */
export type Counts = Record<string, number>;
type Variables = Readonly<Record<string, string | number>>;

export interface Backup {
  readonly FROM_DATA: string;
  readonly FROM_LOGS: string;
}

/** A topic of the manual, and which of its blocks of commands. */
const BLOCKS = {
  empty: ["emptyMember", 0],
  seedFile: ["offlineRestore", 0],
  copy: ["offlineRestore", 1],
  checkMounts: ["newEnsemble", 0],
  initialize: ["newEnsemble", 1],
  writeId: ["replaceMember", 0],
  add: ["reconfig", 0],
  remove: ["reconfig", 1],
  list: ["reconfig", 2],
  previewLoss: ["lostQuorum", 1],
  acceptLoss: ["lostQuorum", 2],
  serveAside: ["keptFiles", 2],
} as const;
type Step = keyof typeof BLOCKS;

export function scriptOf(step: Step): string {
  const [topic, index] = BLOCKS[step];
  const block = blocksOf(sectionOf(topic).text).filter(({ language }) => language === "sh")[index];
  if (block === undefined) throw new Error(`the topic ${topic} has no block ${index}`);
  return block.text;
}

export class Deployment {
  readonly ensemble: Ensemble;
  readonly #settings: Settings;

  private constructor(ensemble: Ensemble, settings: Settings) {
    this.ensemble = ensemble;
    this.#settings = settings;
  }

  /** Each member lists all, and has a `dataLogDir`. Nothing is started, and everything ends with the test. */
  static async prepare(kinds: readonly ServerKind[], settings: Settings = {}): Promise<Deployment> {
    const ensemble = await Ensemble.prepare({ kinds, proxied: false });
    onTestFinished(() => ensemble.close());
    const script = `#!/bin/sh\nexec "${process.execPath}" "${COMMAND}" "$@"\n`;
    fs.writeFileSync(path.join(ensemble.directory, "vivarium"), script, { mode: 0o755 });
    const deployment = new Deployment(ensemble, settings);
    for (const member of ensemble.members) deployment.configure(member, ensemble.members);
    return deployment;
  }

  get members(): [Member, Member, Member, Member, Member] {
    return [...this.ensemble.members] as [Member, Member, Member, Member, Member];
  }

  /** Writes a new zoo.cfg. Without `listed` members it is a standalone server's. */
  configure(member: Member, listed: readonly Member[], settings: Settings = {}, observer?: Member): void {
    const { dataDir, clientPort, directory } = member;
    const all = {
      ...DEFAULTS,
      ...QUICK,
      dataDir,
      dataLogDir: logsOf(member),
      clientPort,
      ...this.#settings,
      ...settings,
    };
    const lines = linesOf(all);
    for (const name of fs.readdirSync(directory)) if (name.startsWith("zoo.cfg")) fs.rmSync(path.join(directory, name));
    const servers = listed.map((each) => Ensemble.lineOf(each, each === observer ? "observer" : "participant"));
    fs.writeFileSync(member.configFile, [...lines, ...servers, ""].join("\n"));
  }

  /** Starts those that are down, and waits until all of them serve. */
  async serve(...members: readonly Member[]): Promise<void> {
    for (const member of members) if (!member.running) member.launch();
    await this.ensemble.awaitServing(TIMEOUT, members);
  }

  /** Starts a member that has no quorum yet, and waits until it takes part in the election. */
  async start(member: Member): Promise<void> {
    member.launch();
    await until(`member ${member.id} listens`, () => member.listens(), TIMEOUT);
  }

  /** Runs a block of a runbook beside `member`. */
  attempt(step: Step, member: Member, variables: Variables | Backup = {}): ReturnType<typeof run> {
    return run("sh", ["-uc", scriptOf(step)], this.shellOf(member, variables));
  }

  /** The same, and it has to succeed. Returns its output. */
  async run(step: Step, member: Member, variables: Variables | Backup = {}): Promise<string> {
    const { code, output } = await this.attempt(step, member, variables);
    expect(code, output).toBe(0);
    return output;
  }

  /** Runs the runbook's commands with the copy that `member` names, or with the last one in its reason. */
  async acceptLoss(member: Member, line: "Command" | "Waiting" = "Command"): Promise<void> {
    const pattern = new RegExp(`^${line}: .* --copy ([\\w:]+)`, "m");
    const named = async (): Promise<string | undefined> =>
      pattern.exec((await member.word(`srvr${ASK_WHY}`)) ?? "")?.[1];
    const COPY = await until(`member ${member.id} names a copy`, named, TIMEOUT);
    expect(await this.run("previewLoss", member, { COPY })).toContain("this is a dry run");
    await this.run("acceptLoss", member, { COPY });
  }

  /** Prepares the first startup of an ensemble that has `db.autocreate=false`. */
  async initialize(...members: readonly Member[]): Promise<void> {
    for (const member of members) {
      await this.run("checkMounts", member);
      await this.run("initialize", member);
    }
  }

  /** Adds or removes `member` as the page says. `after` are the members that result. */
  async reconfig(step: "add" | "remove", member: Member, after: readonly Member[]): Promise<void> {
    const SERVERS = after.map(({ clientPort }) => `127.0.0.1:${clientPort}`).join();
    if (step === "add") {
      this.configure(member, after);
      await this.start(member);
    }
    const lines = after.map((each) => Ensemble.lineOf(each)).join();
    const isListed = async (): Promise<boolean> => {
      await this.attempt(step, member, { SERVERS });
      const { output } = await this.attempt("list", member, { SERVERS });
      const listed = output.match(/^server\..*$/gm) ?? [];
      return listed.toSorted().join() === lines;
    };
    await until(`the members are ${lines}`, isListed, TIMEOUT);
    if (step === "remove") await this.empty(member);
    await this.serve(...after);
  }

  /** Adds a voter to two or more, without reconfig: first as an observer. `after` are the members that result. */
  async addByRestarts(member: Member, after: readonly Member[]): Promise<void> {
    const others = after.filter((each) => each !== member);
    await this.relist(others, after, member);
    this.configure(member, after, {}, member);
    await this.serve(...after);
    await this.relist([member], after);
    await this.relist(others, after);
  }

  /** Gives each of `members` the list `after`, and restarts it. The leader is last. */
  async relist(members: readonly Member[], after: readonly Member[], observer?: Member): Promise<void> {
    const leader = await this.ensemble.leader();
    for (const member of members.toSorted((a, b) => Number(a === leader) - Number(b === leader))) {
      await member.stop();
      this.configure(member, after, {}, observer);
      await this.serve(member);
    }
  }

  /** Stops the members, and then empties them. */
  async empty(...members: readonly Member[]): Promise<void> {
    await stop(...members);
    for (const member of members) await this.run("empty", member);
  }

  /** Stops the members, and gives them new volumes. */
  async replaceVolumes(...members: readonly Member[]): Promise<void> {
    await stop(...members);
    for (const member of members) {
      for (const directory of [member.dataDir, logsOf(member)]) fs.rmSync(directory, { recursive: true, force: true });
      await this.run("writeId", member);
    }
  }

  /** Seeds some members, which are empty, and starts them. Then starts a quorum, and then the rest. */
  async seed(
    backup: Backup | { readonly BACKUP: string },
    seeded: readonly Member[],
    empty: readonly Member[],
  ): Promise<void> {
    for (const member of seeded) await this.run("BACKUP" in backup ? "seedFile" : "copy", member, backup);
    await Promise.all(seeded.map((member) => this.start(member)));
    const quorum = Math.floor((seeded.length + empty.length) / 2) + 1;
    await this.serve(...seeded, ...empty.slice(0, Math.max(0, quorum - seeded.length)));
    await this.serve(...seeded, ...empty);
  }

  /** What the runbook's standalone server serves from the one history that `member` has set aside. */
  async servedAside(member: Member): Promise<Counts> {
    const clientPort = await freePort();
    const shell = this.shellOf(member, { ASIDE: onlyDirectory(member, "set-aside"), PORT: clientPort });
    // The server replaces the shell, so that a signal reaches it.
    const script = `vivarium() { exec vivarium "$@"; }\n${scriptOf("serveAside")}`;
    const server = new Process("sh", ["-uc", script], shell);
    try {
      await until("the standalone server serves", async () => {
        expect(server.code, server.output).toBeUndefined();
        return (await fourLetterWord(clientPort, "srvr"))?.includes("Mode: standalone");
      });
      return await served({ clientPort });
    } finally {
      await server.stop();
    }
  }

  /** The members serve exactly these nodes, and commit a write. */
  async expectServed(members: readonly Member[], counts: Counts): Promise<void> {
    await this.ensemble.awaitServing(TIMEOUT, members);
    await withClient(members[0]!, (zk) => zk.setData("/", "written"));
    for (const member of members) expect(await served(member), `member ${member.id}`).toEqual(counts);
    expect(this.ensemble.alarms()).toEqual([]);
  }

  /** The directory and the variables of a shell beside `member`. */
  shellOf(member: Member, variables: Variables | Backup): { cwd: string; env: Record<string, string> } {
    const all = {
      PATH: `${this.ensemble.directory}:${process.env["PATH"]}`,
      DATA: member.dataDir,
      LOGS: logsOf(member),
      ID: member.id,
      LINE: Ensemble.lineOf(member),
      ADMIN: "super:adm",
      ...variables,
    };
    return { cwd: member.directory, env: Object.fromEntries(Object.entries(all).map(([k, v]) => [k, String(v)])) };
  }
}

export function logsOf({ directory }: Member): string {
  return path.join(directory, "logs");
}

export async function stop(...members: readonly Member[]): Promise<void> {
  await Promise.all(members.map((member) => member.stop()));
}

export async function withClient<T>(
  { clientPort }: Pick<Member, "clientPort">,
  use: (zk: ZooKeeper) => Promise<T>,
): Promise<T> {
  const zk = await connect(`127.0.0.1:${clientPort}`);
  try {
    return await use(zk);
  } finally {
    await zk.close();
  }
}

/** Creates `/LABEL-node-000` and so on. */
export function write(member: Member, label: string, count: number): Promise<void> {
  return withClient(member, async (zk) => {
    for (let i = 0; i < count; i++) await zk.create(`/${label}-node-${String(i).padStart(3, "0")}`, null);
  });
}

function countNodes(text: string): Counts {
  const counts: Counts = {};
  for (const name of new Set(text.match(/\/[a-z]+-node-\d{3}/g))) {
    const label = name.slice(1, name.indexOf("-"));
    counts[label] = (counts[label] ?? 0) + 1;
  }
  return counts;
}

export function served(member: Pick<Member, "clientPort">): Promise<Counts> {
  return withClient(member, async (zk) => {
    await zk.sync("/");
    return countNodes((await zk.getChildren("/")).map((name) => `/${name}`).join());
  });
}

/** The nodes in the member's snapshots and logs, by where these lie: `version-2`, `set-aside`, `old` or a kind of kept files. */
export function stored(member: Member): Record<string, Counts> {
  const texts: Record<string, string> = {};
  for (const volume of [member.dataDir, logsOf(member)].filter((each) => fs.existsSync(each))) {
    for (const file of fs.readdirSync(volume, { recursive: true, encoding: "utf8" })) {
      if (!/(snapshot|log)\.[0-9a-f]+$/.test(file)) continue;
      const place = /^version-2\/([a-z]+)-/.exec(file)?.[1] ?? /^[^./]+/.exec(file)![0];
      texts[place] = (texts[place] ?? "") + fs.readFileSync(path.join(volume, file), "latin1");
    }
  }
  return Object.fromEntries(Object.entries(texts).map(([place, text]) => [place, countNodes(text)]));
}

/** The name of the member's only `set-aside.TIME` or `old.TIME`. */
export function onlyDirectory({ dataDir }: Member, prefix: "set-aside" | "old"): string {
  const names = fs.readdirSync(dataDir).filter((name) => name.startsWith(`${prefix}.`));
  expect(names).toHaveLength(1);
  return names[0]!;
}

/** The member's own `version-2` directories, or those below `name`. */
export function filesOf(member: Member, name = ""): Backup {
  return {
    FROM_DATA: path.join(member.dataDir, name, "version-2"),
    FROM_LOGS: path.join(logsOf(member), name, "version-2"),
  };
}

export async function metric(member: Member, name: string): Promise<number> {
  const pattern = new RegExp(`^zk_${name}\\t(\\d+)`, "m");
  return Number(
    await until(
      `member ${member.id} reports ${name}`,
      async () => pattern.exec((await member.word("mntr")) ?? "")?.[1],
    ),
  );
}

/**
 * Waits until the member gives `reason` for not serving, and `vivarium status` prints it. Just after its start, a member
 * may give other reasons in between.
 */
export async function awaitReason(member: Member, reason: RegExp): Promise<void> {
  const printed = async () => {
    if (!reason.test((await member.word(`srvr${ASK_WHY}`)) ?? "")) return undefined;
    const status = await run(process.execPath, [COMMAND, "status", member.configFile]);
    return reason.test(status.output) ? status : undefined;
  };
  expect((await until(`member ${member.id} waits with ${reason}`, printed, TIMEOUT)).code).toBe(1);
}
