/** Idle sessions of the Java, kazoo and Node clients, each with an ephemeral node. They end with the test. */
import { onTestFinished } from "vitest";
import type { ZooKeeper } from "../../../core/client/index.ts";
import { connect } from "../../../net/client/client.ts";
import { until } from "../../support/until.ts";
import { compileJava, startJava } from "./java.ts";
import { Process } from "./processes.ts";
import { repositoryPath } from "./servers.ts";

export type SessionCounts = Record<"java" | "kazoo" | "node", number>;

let compiled: Promise<string> | undefined;

/**
 * Each client opens `perServer` sessions at each server, which may then move to any other. Returns a function that counts
 * the sessions that still own their nodes.
 */
export async function openSessions(
  connectString: string,
  perServer: number,
  sessionTimeout: number,
): Promise<() => Promise<SessionCounts>> {
  const args = [connectString, String(perServer), String(sessionTimeout)];
  const java = startJava(await (compiled ??= compileJava("Sessions")), "Sessions", args);
  const kazoo = new Process("/usr/bin/python3", [repositoryPath("test/interop/clients/sessions.py"), ...args]);
  onTestFinished(async () => void (await Promise.all([java.stop("SIGKILL"), kazoo.stop("SIGKILL")])));

  const servers = connectString.split(",");
  const node: ZooKeeper[] = [];
  for (let i = 0; i < servers.length * perServer; i++) {
    const zk = await connect(servers[i % servers.length]!, { sessionTimeout, retry: true });
    onTestFinished(() => zk.close().catch(() => {}));
    await zk.updateServerList(connectString);
    await zk.create(`/node-${i}`, null, { mode: "ephemeral" });
    node.push(zk);
  }
  const countNode = async (): Promise<number> =>
    (await Promise.all(node.map((zk, i) => owns(zk, `/node-${i}`)))).filter(Boolean).length;
  return async () => ({ java: await countIn(java), kazoo: await countIn(kazoo), node: await countNode() });
}

async function owns(zk: ZooKeeper, path: string): Promise<boolean> {
  try {
    await zk.sync(path);
    return (await zk.exists(path))?.ephemeralOwner === zk.session!.id;
  } catch (error) {
    if ((error as { code?: string }).code === "SESSIONEXPIRED") return false;
    throw error;
  }
}

async function countIn(client: Process): Promise<number> {
  const answers = (): string[] => client.out.match(/(?<=^= )\d+(?=\n)/gm) ?? [];
  const { length } = answers();
  client.child.stdin!.write("count\n");
  const answer = await until("the client counts its sessions", () => {
    if (client.code !== undefined) throw new Error(`the client ended with ${client.code}: ${client.output}`);
    return answers()[length];
  });
  return Number(answer);
}
