/** What the kit offers to understand a failure: its timeline, roles, source maps and a stop in the debugger. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { Session } from "node:inspector";
import { SourceMap } from "node:module";
import { tmpdir } from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import type { Fault } from "../../../sim/faults/table.ts";
import type { World } from "../../../testing/index.ts";
import { always, eventually, simulate } from "../../../testing/index.ts";
import { compile } from "../../../testing/runtime/modules/compile.ts";
import { failureOf, ONCE } from "../failure.ts";

afterEach(() => vi.unstubAllEnvs());

function strayAmongBusy(world: World): void {
  world.process("ann", async ({ connect, sleep }) => {
    const zk = await connect();
    for (const node of ["/elsewhere", "/app", "/app/stray", "/app/busy"]) await zk.create(node);
    for (let i = 0; i < 20; i++) await Promise.all([zk.setData("/app/busy", "x"), zk.exists("/"), sleep(50)]);
  });
  eventually(world, "one child", () => world.tree("/app").size === 2);
}

test("kit timeline: lists the last write of each node that the property read, and counts the rest", async () => {
  const { message } = await failureOf(simulate({ ...ONCE, doneWithin: 2000 }, strayAmongBusy));
  expect(message).toContain("ann creates /app/stray: OK");
  expect(message).not.toContain("/elsewhere");
  expect(message).toMatch(/Clients make \d+ writes .* and 20 reads \(until 0\.9\d\d\)/);
});

test("kit timeline: VIVARIUM_TIMELINE=full lists every request, and another value is refused", async () => {
  vi.stubEnv("VIVARIUM_TIMELINE", "full");
  const { message } = await failureOf(simulate({ ...ONCE, doneWithin: 2000 }, strayAmongBusy));
  expect(message.split("Causes:")[0]!.match(/ann calls exists on/g)).toHaveLength(20);
  vi.stubEnv("VIVARIUM_TIMELINE", "all");
  await expect(simulate(ONCE, () => {})).rejects.toThrow("VIVARIUM_TIMELINE is all: expected full");
});

test("kit timeline: a late connection and a late reply are told at their own times", async () => {
  const { message } = await failureOf(
    simulate({ ...ONCE, servers: 1 }, (world) => {
      world.process("ann", async ({ connect }) => (await connect()).create("/a"));
      world.process("bob", async ({ connect, sleep }) => {
        await sleep(2000);
        const zk = await connect();
        world.pause("server1", 300);
        await zk.create("/a");
      });
    }),
  );
  expect(message).toMatch(/ 0\.0\d\d {2}ann connects to server1\./);
  expect(message).toMatch(/ 2\.0\d\d {2}bob connects to server1\./);
  expect(message).toMatch(/bob creates \/a: NODEEXISTS.* \(until 2\.3\d\d\)/);
});

test("kit faults: a crash needs no seed, and may name the role leader", async () => {
  const fault = { kind: "crash", host: "leader", down: 1500 } as Fault;
  const summary = await simulate({ ...ONCE, faults: [{ when: { at: 300 }, fault }] }, async (world) => {
    const { leader } = world;
    await world.until(() => ![leader, undefined].includes(world.leader));
  });
  expect(summary).toMatchObject({ faultsByKind: { crash: 1 }, armed: [{ runs: 1 }] });
});

test("kit faults: a cut to the role servers at a reply loses that reply", () => {
  const when = { process: "ann", passes: "reply to create /a", nth: 1 };
  return simulate(
    { ...ONCE, faults: [{ when, fault: { kind: "cut", from: "ann", to: "servers", how: "reset" } }] },
    (world) => {
      world.process("ann", async ({ connect }) => {
        await expect((await connect()).create("/a")).rejects.toMatchObject({ code: "CONNECTIONLOSS" });
      });
    },
  );
});

test("kit faults: a trigger cannot name a role", async () => {
  const faults = [{ when: { host: "leader", nth: 1 }, fault: { kind: "stop", host: "server1" } } as const];
  await expect(simulate({ ...ONCE, faults }, () => {})).rejects.toThrow("there is no leader");
});

function debuggerSession(): Session {
  const session = new Session();
  session.connect();
  onTestFinished(() => session.disconnect());
  session.post("Debugger.enable");
  return session;
}

test.each(["mts", "cts"])("kit modules: a .%s file has a source map that leads back to its lines", (extension) => {
  const folder = mkdtempSync(path.join(tmpdir(), "vivarium-map-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = path.join(folder, `service.${extension}`);
  writeFileSync(
    file,
    'import "node:os";\ntype Id = number;\n\n// A comment.\n\nlet id: Id = 1;\n\nid += 41;\nexport { id };',
  );
  const session = debuggerSession();
  const script = { scriptId: "", sourceMapURL: "" };
  session.on(
    "Debugger.scriptParsed",
    ({ params }) => void (decodeURI(params.url).endsWith(file) && Object.assign(script, params)),
  );
  compile(file);
  let line = -1;
  session.post("Debugger.getScriptSource", script, (_, { scriptSource }) => {
    line = scriptSource.split("\n").findIndex((text) => text.includes("+= 41"));
  });
  const map = new SourceMap(JSON.parse(Buffer.from(script.sourceMapURL.split(",")[1]!, "base64").toString()));
  expect(map.findEntry(line, 0)).toMatchObject({ originalSource: pathToFileURL(file).href, originalLine: 7 });
});

test.each(["a throw", "a property"])(
  "kit debugger: VIVARIUM_BREAK stops once, in the step before %s fails",
  async (how) => {
    vi.stubEnv("VIVARIUM_BREAK", "1");
    let count = 0;
    const stops: number[] = [];
    const session = debuggerSession();
    session.on("Debugger.paused", () => {
      stops.push(count);
      session.post("Debugger.resume");
    });
    await failureOf(
      simulate({ ...ONCE, servers: 1 }, (world) => {
        count = 0;
        if (how === "a property") always(world, "few", () => count < 5);
        world.process("ann", async ({ connect }) => {
          const zk = await connect();
          while (count < 5) await zk.exists("/").then(() => count++);
          if (how === "a throw") throw new Error("too many");
        });
      }),
    );
    expect(stops).toEqual([4]);
  },
);

test("timeline: the servers' states are not repeated where events are omitted", async () => {
  const { message } = await failureOf(
    simulate(ONCE, (world) =>
      world.process("ann", async ({ log, sleep }) => {
        for (let i = 1; i <= 40; i++) {
          log(`step ${i}`);
          world.pause("ann", i);
          await sleep(50);
        }
        throw new Error("end");
      }),
    ),
  );
  expect(message.match(/omitted\)/g)!.length).toBeGreaterThan(10);
  expect(message.match(/omitted\) server\d leads/g)).toHaveLength(1);
});
