/** In processes of their own, because the traps stay, and named imports of Node's modules differ under vitest. */
import { spawnSync } from "node:child_process";
import crypto from "node:crypto";
import util from "node:util";
import { expect, test } from "vitest";
import { ROOT } from "../../../support/project.ts";

function outputOf(program: string): string {
  const input = `
    import { idle } from "vivarium/core";
    import { Simulator } from "vivarium/sim";
    function run(onStarted) {
      const world = new Simulator({ seed: 1, onExit: (host, exit) => console.log(exit) });
      world.addHost({ name: "a", boot: () => ({ ...idle, onStarted }) }).start();
      world.run();
    }
    ${program}`;
  const done = spawnSync(process.execPath, ["--input-type=module"], { cwd: ROOT, input, encoding: "utf8" });
  expect(done.status, done.stderr).toBe(0);
  return done.stdout + done.stderr;
}

const USES = `
  import crypto, { randomBytes, randomFill, randomInt, randomUUID } from "node:crypto";
  import { hrtime } from "node:process";
  function use() {
    console.log(randomBytes(3).length, randomInt(1), randomUUID().length, crypto.randomFillSync(Buffer.alloc(2)).length);
    randomFill(Buffer.alloc(1), () => {});
    console.log(hrtime().length, typeof process.hrtime.bigint(), typeof process.uptime());
  }`;

test.each([
  ["alone", ""],
  ["with the testing kit", 'import "vivarium/testing/fast-check";'],
])("Node's clocks and randomness work in a handler, and warn: %s", (_, imports) => {
  const output = outputOf(`${imports}${USES} run(use);`);
  expect(output).toMatch(/^3 0 36 2\n2 bigint number\n\(node/);
  expect(output.match(/(?<=onStarted of a used )[\w.]+/g)).toEqual(
    "randomBytes randomInt randomUUID randomFillSync randomFill process.hrtime process.hrtime.bigint process.uptime".split(
      " ",
    ),
  );
  expect(output).toContain("derive random numbers from the seed that boot receives");
});

test.each([
  ["alone", ""],
  ["with the testing kit", 'import "vivarium/testing/register";'],
])("Node's timers, locks and channels throw in a handler, and its other randomness warns: %s", (_, imports) => {
  const program = `${imports}
    import crypto from "node:crypto";
    import os from "node:os";
    import { setImmediate } from "node:timers";
    import { scheduler, setTimeout } from "node:timers/promises";
    import util from "node:util";
    const noop = () => {};
    const channel = new BroadcastChannel("news");
    channel.unref();
    const uses = [
      () => setImmediate(noop), () => setTimeout(1), () => scheduler.wait(1), () => channel.postMessage(1),
      util.debounce?.(noop, 1).unref(), util.throttle?.(noop, 1, 1),
      globalThis.navigator?.locks && (() => navigator.locks.request("a", noop)),
      os.uptime, () => crypto.generateKeySync("aes", { length: 128 }), crypto.randomUUIDv7 && (() => crypto.randomUUIDv7()),
    ];
    for (const use of uses.filter(Boolean)) {
      try { run(() => void use()); } catch (error) { console.log(String(error)); }
    }`;
  const uses = [...outputOf(program).matchAll(/(\w+): onStarted of a used (?:a )?([\w.]+)/g)];
  const namesIn = (kind) => uses.filter((match) => match[1] === kind).map((match) => match[2]);
  expect(namesIn("TripwireError")).toEqual([
    ..."setImmediate setTimeout scheduler.wait BroadcastChannel".split(" "),
    ...(util.debounce ? ["util.debounce", "util.throttle"] : []),
    ...(globalThis.navigator?.locks ? ["navigator.locks"] : []),
  ]);
  expect(namesIn("VivariumWarning")).toEqual([
    "os.uptime",
    "generateKeySync",
    ...(crypto.randomUUIDv7 ? ["randomUUIDv7"] : []),
  ]);
});

test("outside an actor they do not warn", () => {
  expect(outputOf(`${USES} run(() => {}); use();`)).toBe("3 0 36 2\n2 bigint number\n");
});

test("a simulator leaves the kit's view of process.env in named imports", () => {
  const program = `
    import "vivarium/testing/register";
    import { env } from "node:process";
    const before = env;
    run(() => {});
    console.log(env === before);`;
  expect(outputOf(program)).toBe("true\n");
});

test("a simulator runs without Node's process", () => {
  expect(outputOf(`delete globalThis.process; run((cx) => cx.halt(0, "done"));`)).toContain("done");
});

test("a mock that is active during the first run does not stay in named imports", () => {
  const program = `
    import fs, { existsSync } from "node:fs";
    const real = fs.existsSync;
    fs.existsSync = () => true;
    run(() => {});
    fs.existsSync = real;
    console.log(existsSync === real);`;
  expect(outputOf(program)).toBe("true\n");
});

test("a second copy of the traps, as in Jest's next file, replaces the first", () => {
  const program = `
    import crypto from "node:crypto";
    import { inspect } from "node:util";
    run(() => {});
    (await import("./dist/sim/world/kernel/node-tripwires.js?again")).installNodeTripwires();
    for (const trap of [crypto.randomUUID, process.hrtime.bigint])
      console.log(inspect(trap, { showProxy: true }).match(/Proxy/g).length);`;
  expect(outputOf(program)).toBe("1\n1\n");
});
