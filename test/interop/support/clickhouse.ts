/** Debian's ClickHouse server, on loopback and with a directory of its own. */
import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished } from "vitest";
import { until } from "../../support/until.ts";
import { freePort, Process, temporaryDirectory } from "./processes.ts";

export class ClickHouse {
  readonly #file: string;
  readonly #port: number;
  #process: Process | undefined;

  private constructor(file: string, port: number) {
    this.#file = file;
    this.#port = port;
    onTestFinished(async () => void (await this.#process?.stop("SIGKILL")));
  }

  static async prepare(zooKeeperPort: number): Promise<ClickHouse> {
    const directory = temporaryDirectory("clickhouse");
    const [file, port] = [path.join(directory, "config.xml"), await freePort()];
    fs.writeFileSync(
      file,
      `<yandex>
        <logger><console>1</console><level>warning</level></logger>
        <listen_host>127.0.0.1</listen_host>
        <http_port>${port}</http_port>
        <tcp_port>${await freePort()}</tcp_port>
        <interserver_http_host>127.0.0.1</interserver_http_host>
        <interserver_http_port>${await freePort()}</interserver_http_port>
        <path>${directory}/</path>
        <mark_cache_size>67108864</mark_cache_size>
        <zookeeper><node><host>127.0.0.1</host><port>${zooKeeperPort}</port></node></zookeeper>
        <profiles><default/></profiles>
        <quotas><default/></quotas>
        <users><default>
          <password/><networks><ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota>
        </default></users>
      </yandex>`,
    );
    return new ClickHouse(file, port);
  }

  async start(): Promise<void> {
    const server = new Process("/usr/sbin/clickhouse-server", [`--config-file=${this.#file}`], {
      cwd: path.dirname(this.#file),
    });
    this.#process = server;
    await until("ClickHouse answers", () => {
      expect(server.code, server.output).toBeUndefined();
      return this.query("SELECT 1").catch(() => undefined);
    });
  }

  async stop(): Promise<void> {
    await this.#process?.stop();
  }

  async writable(): Promise<void> {
    const query = "SELECT count() FROM system.replicas WHERE is_leader AND NOT is_readonly";
    await until("the table takes writes", async () => (await this.query(query)) === "1");
  }

  async query(body: string): Promise<string> {
    const response = await fetch(`http://127.0.0.1:${this.#port}/`, {
      method: "POST",
      body,
      headers: { connection: "close" },
    });
    const text = await response.text();
    expect(response.ok, text).toBe(true);
    return text.trim();
  }
}
