/** A server of ours in this process, and clients that are closed after each test. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { afterAll, afterEach, beforeAll } from "vitest";
import type { ZooKeeper } from "../../core/client/index.ts";
import { connect } from "../../net/client.ts";
import type { ConnectOptions } from "../../net/client.ts";
import { startServer } from "../../net/server.ts";
import type { RunningServer } from "../../net/server.ts";
import { LossyProxy } from "../support/lossy-proxy.ts";

export class TestServer {
  readonly #clients: ZooKeeper[] = [];
  readonly #links: LossyProxy[] = [];
  #server: RunningServer | undefined;

  constructor() {
    const dataDir = mkdtempSync(path.join(tmpdir(), "vivarium-recipes-"));
    beforeAll(async () => {
      this.#server = await startServer({
        clientPort: 0,
        dataDir,
        tickTime: 200,
        forceSync: "no",
        extendedTypesEnabled: true,
      });
    });
    afterEach(async () => {
      await Promise.all(this.#clients.splice(0).map((zk) => zk.close()));
      for (const link of this.#links.splice(0)) link.close();
    });
    afterAll(async () => {
      await this.#server?.stop();
      rmSync(dataDir, { recursive: true });
    });
  }

  get hosts(): string {
    return `127.0.0.1:${this.#server!.clientPort}`;
  }

  async client(options: ConnectOptions = {}, port: number = this.#server!.clientPort!): Promise<ZooKeeper> {
    const zk = await connect(`127.0.0.1:${port}`, { sessionTimeout: 4000, reconnectDelayMax: 20, ...options });
    this.#clients.push(zk);
    return zk;
  }

  async deafClient(): Promise<{ zk: ZooKeeper; link: LossyProxy }> {
    const link = await LossyProxy.to(this.#server!.clientPort!);
    this.#links.push(link);
    return { zk: await this.client({}, link.port), link };
  }

  /** Ends the session from another client, as an expiry would. */
  async expire(zk: ZooKeeper): Promise<void> {
    const thief = await this.client({ session: zk.session });
    await thief.close();
  }
}

/** Resolves when `path` has `count` children. */
export async function childrenCount(zk: ZooKeeper, path: string, count: number): Promise<string[]> {
  for (;;) {
    let changed = (): void => {};
    const change = new Promise<void>((resolve) => (changed = resolve));
    const children = await zk.getChildren(path, { watch: () => changed() });
    if (children.length === count) return children;
    await change;
  }
}
