/** A server of ours in this process, and clients that are closed after each test. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { afterAll, afterEach, beforeAll } from "vitest";
import type { ZooKeeper } from "../../core/client/index.ts";
import { connect } from "../../net/client/client.ts";
import type { ConnectOptions } from "../../net/client/client.ts";
import { startServer } from "../../net/server.ts";
import type { RunningServer, Settings } from "../../net/server.ts";
import { Sessions } from "../../recipes/index.ts";
import { LossyProxy } from "../support/lossy-proxy.ts";

export class TestServer {
  readonly #clients: ZooKeeper[] = [];
  readonly #sessions: Sessions[] = [];
  readonly #links: LossyProxy[] = [];
  readonly #settings: Settings;
  #server: RunningServer | undefined;
  #port = 0;

  constructor(settings: Settings = {}) {
    const dataDir = mkdtempSync(path.join(tmpdir(), "vivarium-test-server-"));
    this.#settings = { dataDir, tickTime: 200, forceSync: "no", extendedTypesEnabled: true, ...settings };
    beforeAll(() => this.start());
    afterEach(async () => {
      // These come first, because they would replace a client that is closed.
      await Promise.all(this.#sessions.splice(0).map((sessions) => sessions.close()));
      await Promise.all(this.#clients.splice(0).map((zk) => zk.close()));
      for (const link of this.#links.splice(0)) link.close();
    });
    afterAll(async () => {
      await this.stop();
      rmSync(dataDir, { recursive: true });
    });
  }

  /** After a stop, it starts on the same port and data. */
  async start(): Promise<void> {
    this.#server = await startServer({ clientPort: this.#port, clientPortAddress: "127.0.0.1", ...this.#settings });
    this.#port = this.#server.clientPort!;
  }

  async stop(): Promise<void> {
    await this.#server?.stop();
  }

  get port(): number {
    return this.#port;
  }

  get hosts(): string {
    return `127.0.0.1:${this.#port}`;
  }

  async client(options: ConnectOptions = {}, hosts: string = this.hosts): Promise<ZooKeeper> {
    const zk = await connect(hosts, { sessionTimeout: 4000, reconnectDelayMax: 20, ...options });
    this.#clients.push(zk);
    return zk;
  }

  sessions(options: ConnectOptions = {}): Sessions {
    const sessions = new Sessions((carried) => this.client({ ...options, ...carried }));
    this.#sessions.push(sessions);
    return sessions;
  }

  async deafClient(options?: ConnectOptions): Promise<{ zk: ZooKeeper; link: LossyProxy }> {
    const link = await LossyProxy.to(this.#port);
    this.#links.push(link);
    return { zk: await this.client(options, `127.0.0.1:${link.port}`), link };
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
