/** One of our servers on a host of the campaign. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "../../../net/client/client.ts";
import { modeOf } from "../../../real/servers/four-letter-word.ts";
import { fourLetterWord, type Process, temporaryDirectory } from "../../interop/support/processes.ts";
import { launchServer, linesOf, type Settings } from "../../interop/support/servers.ts";
import { until } from "../../support/until.ts";
import type { Host } from "../network/hosts.ts";

export const CLIENT_PORT = 2181;
const SETTINGS: Settings = { tickTime: 2000, initLimit: 5, syncLimit: 2, clientPort: CLIENT_PORT, preAllocSize: 64 };
const WORD_TIMEOUT = 1000;

export class Server {
  static readonly all: Server[] = [];
  readonly id: number;
  /** Clients reach it at `address`, and `prefix` runs it. */
  host: Pick<Host, "address" | "prefix">;
  readonly #directory = temporaryDirectory("server");
  #process: Process | undefined;

  constructor(id: number, host: Server["host"], settings: Settings) {
    this.id = id;
    this.host = host;
    const lines = linesOf({ ...SETTINGS, ...settings, dataDir: this.#directory });
    writeFileSync(join(this.#directory, "myid"), `${id}\n`);
    writeFileSync(join(this.#directory, "zoo.cfg"), [...lines, ""].join("\n"));
    Server.all.push(this);
  }

  get log(): string {
    return this.#process?.output ?? "";
  }

  start(): void {
    this.#process = launchServer("vivarium", this.#directory, { prefix: this.host.prefix });
  }

  async kill(): Promise<void> {
    await this.#process!.stop("SIGKILL");
  }

  async status(word = "srvr why"): Promise<string> {
    return (await fourLetterWord(CLIENT_PORT, word, WORD_TIMEOUT, this.host.address)) ?? "";
  }
}

/** Waits until all serve, commits a write on each, and returns the leader. */
export async function expectServing(servers: readonly Server[]): Promise<Server> {
  const leader = await until("all servers serve", async () => {
    const modes = await Promise.all(servers.map(async (server) => modeOf(await server.status("srvr"))));
    return (
      modes.filter((mode) => mode === "follower").length === servers.length - 1 && servers[modes.indexOf("leader")]
    );
  });
  for (const server of servers) {
    // The first election is followed by one for the session passwords.
    await until(`server ${server.id} commits a write`, () => write(server).catch(() => false));
    assert.doesNotMatch(await server.status(), /unprotected/);
  }
  return leader;
}

async function write({ host }: Server): Promise<true> {
  await using zk = await connect(`${host.address}:${CLIENT_PORT}`);
  await zk.setData("/", null);
  return true;
}
