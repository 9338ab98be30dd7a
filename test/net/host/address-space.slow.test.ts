/** V8 reserves gigabytes of address space for each WebAssembly memory. Under `ulimit -v`, the tree needs that room. */
import fs from "node:fs";
import { expect, onTestFinished } from "vitest";
import { connect } from "../../../net/client/client.ts";
import { freePort } from "../../../real/servers/free-port.ts";
import { Process } from "../../interop/support/processes.ts";
import { testWith } from "../../support/features.ts";
import { COMMAND } from "../../support/project.ts";
import { ADMIN, certificate, eventually, PROMETHEUS, Site } from "../site.ts";

const GIB_IN_KIB = 1024 * 1024;

testWith("/proc", "a POSIX shell")("a server with limited address space reserves none for WebAssembly", async () => {
  const [port, adminPort] = [await freePort(), await freePort()];
  const secure = ["secureClientPort=0", "secureClientPortAddress=127.0.0.1", "ssl.clientAuth=none"];
  const store = [`ssl.keyStore.location=${certificate("server.p12")}`, "ssl.keyStore.password=secret"];
  const site = new Site(
    ...ADMIN,
    ...PROMETHEUS,
    ...secure,
    ...store,
    `clientPort=${port}`,
    `admin.serverPort=${adminPort}`,
  );
  const limited = `ulimit -v ${64 * GIB_IN_KIB} && echo $$ > "$0" && exec "$@"`;
  const server = new Process("sh", ["-c", limited, site.path("pid"), process.execPath, COMMAND, "serve", site.file]);
  onTestFinished(async () => void (await server.stop("SIGKILL")));
  await eventually(async () => expect((await fetch(`http://127.0.0.1:${adminPort}/commands/ruok`)).ok).toBe(true));
  const zk = await connect(`127.0.0.1:${port}`);
  for (let i = 0; i < 5; i++) await zk.create(`/n${i}`, Buffer.alloc(100_000, 1));
  await zk.close();
  const status = fs.readFileSync(`/proc/${fs.readFileSync(site.path("pid"), "utf8").trim()}/status`, "utf8");
  expect(Number(/VmPeak:\s+(\d+)/.exec(status)![1])).toBeLessThan(6 * GIB_IN_KIB);
});
