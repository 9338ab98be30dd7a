/** `vivarium-client` as it is installed: alone, in bundles, and beside `vivarium`. test/interop runs it against Apache. */
import { execFile } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { buildSync } from "esbuild";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { certificate, JAAS, SASL_PROVIDER, Site } from "../net/site.ts";
import { must, projectWithClient, ROOT, run } from "./checkout.ts";

let project = "";
let tarball = "";
beforeAll(() => void ({ project, tarball } = projectWithClient()));
afterAll(() => rmSync(project, { recursive: true, force: true }));

function write(name: string, text: string): string {
  writeFileSync(path.join(project, name), text);
  return path.join(project, name);
}
/** Does not block, so that a server in this process can answer. */
async function node(...words: readonly string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, words, { cwd: project, timeout: 50_000 })).stdout;
}
/** A bundle in a directory that has no packages. */
function bundled(entry: string, format: "esm" | "cjs"): string {
  const place = mkdtempSync(path.join(tmpdir(), "vivarium-bundle-"));
  onTestFinished(() => rmSync(place, { recursive: true }));
  const outfile = path.join(place, format === "esm" ? "app.mjs" : "app.cjs");
  const options = { bundle: true, platform: "node", logLevel: "silent" } as const;
  expect(buildSync({ ...options, entryPoints: [entry], outfile, format }).warnings).toEqual([]);
  return outfile;
}
const link = (name: string): void =>
  symlinkSync(path.join(ROOT, "node_modules", name), path.join(project, "node_modules", name));

const IMPORTS = `import { connect } from "vivarium-client"; import { Mutex } from "vivarium-client/recipes";`;
const REQUIRES = `const { connect } = require("vivarium-client"), { Mutex } = require("vivarium-client/recipes");`;
const LOGINS = `
(async () => {
  const zk = await connect(process.argv[2], { sasl: { username: "admin", password: "hunter3" } });
  await new Mutex(zk, "/lock").run(async () => console.log((await zk.whoAmI()).at(-1).user));
  await zk.close();
  await connect(process.argv[2], { kerberos: { ticketCache: "no-such-cache" } }).catch(({ message }) => console.log(message));
})();`;

async function saslServer(): Promise<string> {
  const site = new Site(SASL_PROVIDER);
  await site.add(`java.security.auth.login.config=${site.write("jaas.conf", JAAS)}`).start();
  return `127.0.0.1:${site.server.clientPort}`;
}

describe("alone", () => {
  test("attw and publint report no problem", () => {
    expect(must(run(ROOT, "npx", "--no", "attw", tarball)).stdout).toContain("No problems found");
    expect(must(run(ROOT, "npx", "publint", "--strict", tarball)).stdout).toContain("All good!");
  });

  test.each([
    ["import", "app.mjs", IMPORTS, []],
    ["a require that cannot load ES modules", "app.cjs", REQUIRES, ["--no-experimental-require-module"]],
  ])("%s: DIGEST-MD5 and recipes work, and Kerberos names the package that it needs", async (_, name, head, flags) => {
    const output = await node(...flags, write(name, head + LOGINS), await saslServer());
    expect(output).toMatch(/^admin\nAUTHFAILED: .*Kerberos needs the npm package koffi/);
  });

  test.each(["esm", "cjs"] as const)(
    "in a bundle (%s): it works, and Kerberos names what to install",
    async (format) => {
      const output = await node(bundled(write("app.mjs", IMPORTS + LOGINS), format), await saslServer());
      expect(output).toMatch(/^admin\nAUTHFAILED: .*install the packages vivarium-client and koffi/);
    },
  );
});

const APPLICATION = `
import { connect, ZooKeeperError } from "vivarium-client";
import { Mutex } from "vivarium-client/recipes";

export async function work(zk, section) {
  const error = await zk.getData("/nothing").catch((error) => error);
  if (!(error instanceof ZooKeeperError)) throw new Error("not recognized");
  await new Mutex(zk, "/no/parents/lock").run(section);
  await zk.close();
}
export const open = (hosts) => connect(hosts);
`;
const SIMULATION = `
import { Mutex } from "vivarium/recipes";
import { exclusive, simulate } from "vivarium/testing";
const { open, work } = await import(new URL("application.js", import.meta.url));

const test = (use) =>
  simulate({ runs: 2, faults: [] }, (world) => {
    const lock = exclusive(world, "the lock");
    for (const name of ["ann", "bob"]) world.process(name, (context) => use(context, () => lock.run(() => context.sleep(200)), world.connectString));
  });
await test(async ({ connect }, section) => work(await connect(), section));
await test(async ({ load }, section, hosts) => {
  const fresh = await load("./application.js");
  await fresh.work(await fresh.open(hosts), section);
});
await test(async (_, section, hosts) => work(await open(hosts), section));
await test(async (_, section, hosts) => new Mutex(await open(hosts), "/no/parents/lock").run(section));

// The kit has to see this client's requests to find that a lost reply makes a second node.
const duplicate = await simulate({ runs: 200 }, (world) => {
  world.process("ann", async () => {
    const zk = await open(world.connectString);
    const create = () => zk.create("/job-", null, { mode: "ephemeral_sequential" });
    await create().catch(create).catch(() => {});
    if ((await zk.getEphemerals("/").catch(() => [])).length > 1) throw new Error("two jobs");
    await zk.close();
  });
}).catch((error) => error);
console.log(duplicate.message);
`;
const TWO_HOLDERS = `
import { createRequire } from "node:module";
import { exclusive, simulate } from "vivarium/testing";
const { Mutex } = process.argv[2] === "esm" ? await import("vivarium-client/recipes") : createRequire(import.meta.url)("./node_modules/vivarium-client/cjs/recipes/index.js");

await simulate({ runs: 1, faults: [] }, (world) => {
  const file = exclusive(world, "the file");
  for (const name of ["ann", "bob"])
    world.process(name, async ({ connect, sleep }) => {
      await new Mutex(await connect({ sessionTimeout: 1000 }), "/lock").acquire();
      world.partition([[name], world.servers], 3000);
      await file.run(() => sleep(5000));
    });
}).catch(({ message }) => console.log(/^Causes:.*?\\n\\n/ms.exec(message)[0]));
`;
const TYPED = `
import { connect, ZooKeeperError } from "vivarium-client";
import type { Stat, ZooKeeper } from "vivarium-client";
import { LeaderLatch, Mutex, Sessions } from "vivarium-client/recipes";
import { startServer } from "vivarium";
import * as full from "vivarium/recipes";
import { simulate } from "vivarium/testing";

const work = (zk: ZooKeeper): Promise<Stat | null> => new Mutex(zk, "/lock").run(() => zk.exists("/"));
export const real = async (): Promise<unknown> => work(await connect(\`zk:\${(await startServer("zoo.cfg")).clientPort}\`));
export const simulated = simulate({}, (world) => {
  world.process("ann", async ({ connect }) => {
    await work(await connect());
    new LeaderLatch(new Sessions((carried) => connect(carried)), "/leader");
  });
});
export const mixed = async (): Promise<unknown[]> => [
  new full.Mutex(await connect("zk"), "/lock"),
  (await new full.Queue(await connect("zk", { buffers: true }), "/queue").take()).readInt8(),
  new full.LeaderLatch(new Sessions((carried) => connect("zk", carried)), "/leader"),
  new LeaderLatch(new full.Sessions((carried) => connect("zk", carried)), "/leader"),
  // @ts-expect-error A promise is no client.
  new full.Mutex(connect("zk"), "/lock"),
];
export const code = (error: unknown): string | undefined => (error instanceof ZooKeeperError ? error.code : undefined);
// @ts-expect-error The hosts are a string.
void connect(2181);
`;
const SERVER = `
import { connect, startServer } from "vivarium";
startServer(JSON.parse(process.argv[2])).then(async (server) => {
  const zk = await connect("127.0.0.1:" + server.clientPort);
  console.log(await zk.create("/a"));
  for (const page of ["commands/srvr", ""]) console.log(await (await fetch("http://127.0.0.1:" + server.adminPort + "/" + page)).text());
  await zk.close();
  await server.stop();
}, (error) => console.log(error.message));`;

describe("beside vivarium", () => {
  beforeAll(() => {
    for (const name of ["package.json", "dist"])
      cpSync(path.join(ROOT, name), path.join(project, "node_modules/vivarium", name), { recursive: true });
    const { dependencies } = JSON.parse(readFileSync(path.join(ROOT, "package.json"), "utf8")) as {
      dependencies: object;
    };
    for (const name of [...Object.keys(dependencies), "@types", "koffi"].map((one) => one.split("/")[0]!)) link(name);
  });

  test("with koffi, a Kerberos login reaches MIT's library, or says that it is missing", async () => {
    const output = await node(write("app.mjs", IMPORTS + LOGINS), await saslServer());
    expect(output).toMatch(/AUTHFAILED: .*(credentials|libgssapi_krb5)/i);
    expect(output).not.toContain("Cannot find module");
  });

  test("simulate: the recipes and errors work with either client, and faults reach this one's requests", async () => {
    write("application.js", APPLICATION);
    expect(await node(write("simulation.js", SIMULATION))).toMatch(
      /^ann fails: Error: two jobs.*ann creates \/job- .*commits it/s,
    );
  });

  test.each(["esm", "cjs"])("simulate: the causes say who had this package's lock (%s)", async (format) => {
    const causes = await node(write("holders.js", TWO_HOLDERS), format);
    expect(causes).toMatch(/gains the lock \/lock.*loses the lock \/lock.*gains the lock \/lock/s);
    expect(causes).not.toMatch(/creates|reads|multi/);
  });

  test("a CommonJS project with module node16 compiles, and passes each package's clients to the other", () => {
    const options =
      "--noEmit --strict --module node16 --target es2023 --lib es2023,dom --types node --skipLibCheck false".split(" ");
    const tsc = path.join(ROOT, "node_modules/typescript/bin/tsc");
    expect(run(project, "node", tsc, ...options, write("typed.cts", TYPED))).toMatchObject({ code: 0, stdout: "" });
  });

  test.each(["esm", "cjs"] as const)(
    "a bundled server (%s) serves, and names what the bundle lacks",
    async (format) => {
      const bundle = bundled(write("server.mjs", SERVER), format);
      const settings = { clientPort: 0, clientPortAddress: "127.0.0.1", dataDir: new Site().root };
      const admin = { "admin.serverPort": 0, "admin.serverAddress": "127.0.0.1" };
      expect(await node(bundle, JSON.stringify({ ...settings, ...admin }))).toMatch(
        /^\/a\n.*-vivarium-\d+\.\d+\.\d+, built on 2.*Install the package vivarium/s,
      );
      const store = {
        secureClientPort: 0,
        secureClientPortAddress: "127.0.0.1",
        "ssl.keyStore.location": certificate("rc2.p12"),
        "ssl.keyStore.password": "secret",
        "ssl.clientAuth": "none",
      };
      expect(await node(bundle, JSON.stringify({ ...settings, ...store }))).toContain("the package node-forge");
    },
  );
});
