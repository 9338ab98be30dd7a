/** One fault of one new ensemble, with each server on a host of its own. Runs under `runIsolated`. */
import { writeFileSync } from "node:fs";
import { loadavg } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { modeOf } from "../../../real/servers/four-letter-word.ts";
import { fourLetterWord, type Process, temporaryDirectory } from "../../interop/support/processes.ts";
import { launchServer, linesOf, type ServerKind } from "../../interop/support/servers.ts";
import { until } from "../../support/until.ts";
import { Clients, type Waits } from "./clients.ts";
import { FAULTS, type Role } from "./faults.ts";
import { createBridge, Host } from "./hosts.ts";

export interface Trial {
  readonly kind: ServerKind;
  readonly fault: string;
  /** Odd rounds take the other follower: elections and their connections depend on the order of ids. */
  readonly round: number;
}

export interface Outcome extends Waits {
  /** From the end of the fault until all three serve, ms. */
  readonly rejoin: number;
  readonly writes: number;
  readonly unanswered: number;
  readonly dropped: number;
  readonly load: number;
}

const CLIENT_PORT = 2181;
/** The timeouts of the official image: 4 s for a silent peer, and 10 s for a sync. */
const SETTINGS = { tickTime: 2000, initLimit: 5, syncLimit: 2, clientPort: CLIENT_PORT, "admin.enableServer": false };
const WARM_UP = 2000;
/** Longer than syncLimit and initLimit together, and shorter than a session. */
const FAULT_DURATION = 16_000;
/** The fault lasts up to this much longer while no write has succeeded, for a slow machine. */
const OVERTIME = 5000;
const TIMEOUT = 90_000;
const WORD_TIMEOUT = 500;
const LOG_TAIL_CHARACTERS = 6000;

function launch(kind: ServerKind, hosts: readonly Host[]): Process[] {
  const members = hosts.map(({ address }, index) => `server.${index + 1}=${address}:2888:3888`);
  return hosts.map(({ prefix }, index) => {
    const dataDir = temporaryDirectory(`server${index + 1}`);
    writeFileSync(join(dataDir, "myid"), `${index + 1}\n`);
    writeFileSync(join(dataDir, "zoo.cfg"), [...linesOf({ ...SETTINGS, dataDir }), ...members, ""].join("\n"));
    return launchServer(kind, dataDir, { prefix });
  });
}

/** Waits until one host leads and the others follow, and returns the leader. */
function awaitServing(hosts: readonly Host[]): Promise<Host> {
  const ask = async ({ address }: Host) => modeOf(await fourLetterWord(CLIENT_PORT, "srvr", WORD_TIMEOUT, address));
  const leader = async (): Promise<Host | false | undefined> => {
    const modes = await Promise.all(hosts.map(ask));
    return modes.filter((mode) => mode === "follower").length === hosts.length - 1 && hosts[modes.indexOf("leader")];
  };
  return until("all servers serve", leader, TIMEOUT);
}

async function measure({ kind, fault, round }: Trial, hosts: readonly Host[]): Promise<Outcome> {
  const { links, match, mayBlockWrites = false } = FAULTS[fault]!;
  await awaitServing(hosts);
  const clients = await Clients.start(hosts.map(({ address }) => `${address}:${CLIENT_PORT}`));
  // Each round meets the servers' ticks and retries in another phase.
  const phase = (round * 618) % 1000;
  await delay(WARM_UP + phase);
  const leader = await awaitServing(hosts);
  const followers = hosts.filter((host) => host !== leader);
  const roles: Record<Role, Host> = { leader, follower: followers[round % 2]!, other: followers[1 - (round % 2)]! };

  const began = performance.now();
  await Promise.all(links.map(([from, to]) => roles[to].drop(roles[from], match)));
  const inForce = performance.now();
  await delay(FAULT_DURATION + 3 * phase);
  if (kind === "vivarium" && !mayBlockWrites)
    await until("a write succeeds during the fault", () => clients.writesSince(inForce) > 0, OVERTIME);
  const dropped = (await Promise.all(hosts.map((host) => host.heal()))).reduce((a, b) => a + b);
  const healed = performance.now();
  await awaitServing(hosts);
  const rejoin = performance.now() - healed;

  const waits = await clients.awaitWrites(began);
  await clients.stop();
  // On Apache's servers, a read after `sync` can miss a write that another server has just acknowledged.
  const counts = await clients.verify({ checkReads: kind === "vivarium" });
  if (dropped === 0) throw new Error("the fault dropped no packet");
  return { ...waits, ...counts, rejoin, dropped, load: loadavg()[0]! };
}

export async function work(trial: Trial): Promise<Outcome> {
  await createBridge();
  const hosts = [await Host.create(), await Host.create(), await Host.create()];
  const servers = launch(trial.kind, hosts);
  try {
    return await measure(trial, hosts);
  } catch (error) {
    for (const [index, { output }] of servers.entries())
      console.error(`--- server ${index + 1}\n${output.slice(-LOG_TAIL_CHARACTERS)}`);
    throw error;
  }
}
