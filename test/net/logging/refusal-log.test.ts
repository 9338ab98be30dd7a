import { once } from "node:events";
import net from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { readConfigFile } from "../../../net/config/file.ts";
import { splitAddress } from "../../../net/host/tcp.ts";
import { limitingRefusals, REFUSAL_INTERVAL, REFUSALS_MAX } from "../../../net/logging/refusal-log.ts";
import { freePort } from "../../../real/servers/free-port.ts";
import { certificate, eventually, Site } from "../site.ts";

test("a refusal is a warning once an interval for each host and reason, and the next one counts the rest", () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const warnings: unknown[] = [];
  const log = limitingRefusals((level, _message, fields) => void (level === "warn" && warnings.push(fields)));
  const refuse = (from: string, port = "secureClient"): void => log("warn", "TLS handshake failed", { port, from });
  for (let i = 0; i < 1000; i++) refuse(`10.0.0.1:${i}`);
  expect(warnings).toHaveLength(1);
  for (let i = 0; i < 1000; i++) refuse(`[fd00::${i}]:1`);
  expect(warnings).toHaveLength(REFUSALS_MAX);
  expect(warnings[1]).toMatchObject({ suppressed: 999 });
  // A scan of one port does not hide a member at another.
  refuse("10.0.0.2:1", "election");
  vi.advanceTimersByTime(REFUSAL_INTERVAL);
  refuse("10.0.0.1:1");
  expect(warnings.slice(REFUSALS_MAX)).toMatchObject([{ port: "election" }, { suppressed: 1001 - REFUSALS_MAX }]);
});

test.each([false, true])(
  "repeated probes give one warning for each port of a leader, with sslQuorum=%s",
  async (isTls) => {
    const site = new Site(
      `server.1=127.0.0.1:${await freePort()}:${await freePort()}`,
      "standaloneEnabled=false",
      `sslQuorum=${isTls}`,
      "ssl.quorum.handshakeDetectionTimeoutMillis=100",
      ...["key", "trust"].map((kind) => `ssl.quorum.${kind}Store.location=${certificate("server.pem")}`),
    );
    await site.withId(1).start();
    await eventually(async () => expect(await site.word("srvr")).toContain("Mode: leader"));
    const { quorumAddresses, electionAddresses } = readConfigFile(site.file).ensemble!;
    const ports = [
      site.server.clientPort!,
      ...[...quorumAddresses, ...electionAddresses].map((to) => splitAddress(to).port),
    ];
    const probe = async (bytes: string, times: number): Promise<number> => {
      site.log = "";
      for (const port of ports)
        for (let i = 0; i < times; i++) {
          const socket = net.connect(port, "127.0.0.1").on("error", () => {});
          await once(socket.end(bytes).resume(), "close").catch(() => {});
        }
      return site.log.match(/^warn /gm)?.length ?? 0;
    };
    expect(await probe("", 1)).toBe(0);
    expect(await probe("GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n", 10)).toBe(3);
  },
);
