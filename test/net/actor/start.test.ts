import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { startActor } from "../../../net/actor/start.ts";
import { Simulator } from "../../../sim/faults/simulator.ts";
import { idle } from "../../../core/own-actor.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-actor-"));
afterAll(() => fs.rmSync(root, { recursive: true }));
const newDirectory = () => path.join(fs.mkdtempSync(path.join(root, "run-")), "not", "yet");

async function start(handlers, options?) {
  const running = await startActor({ ...idle, ...handlers }, options);
  onTestFinished(() => running.kill().catch(() => {}));
  return running;
}
const BUG = new Error("a bug");
function fail() {
  throw BUG;
}

test("each listener is on loopback, and gives its name to onAccepted", async () => {
  const listen = vi.spyOn(net.Server.prototype, "listen");
  onTestFinished(() => listen.mockRestore());
  const running = await start(
    { onAccepted: (cx, _conn, port) => cx.halt(0, port) },
    { ports: { client: 0, quorum: 0 } },
  );
  expect(listen.mock.contexts.map((server) => server.address().address)).toEqual(["127.0.0.1", "127.0.0.1"]);
  await once(net.connect(running.ports.quorum, "127.0.0.1").resume(), "close");
  expect(await running.ended).toEqual({ code: 0, reason: "quorum" });
});

test("a port in use fails the start before any event, and unlocks the directory", async () => {
  const { ports } = await start({}, { ports: { admin: 0 } });
  const directory = newDirectory();
  await expect(start({ onStarted: fail }, { directory, ports: { client: 0, ...ports } })).rejects.toMatchObject({
    name: "StartError",
    message: expect.stringMatching(/ports\.admin: .*EADDRINUSE/),
  });
  expect(fs.readdirSync(directory)).toEqual([]);
});

test.each(["stop", "kill"])("a directory is locked until %s, which may be repeated", async (end) => {
  const directory = newDirectory();
  const first = await start({}, { directory });
  await expect(start({}, { directory })).rejects.toThrow("is in use by this process");
  const halt = await first[end]();
  await start({}, { directory });
  expect(await first[end]()).toBe(halt);
  await expect(start({}, { directory })).rejects.toThrow("is in use by this process");
});

test("stop asks once, and kill ends an actor that goes on", async () => {
  const onStopRequested = vi.fn();
  const running = await start({ onStopRequested });
  const [halt] = await Promise.all([running.stop(), running.stop(), running.kill()]);
  expect(halt.reason).toBe("killed");
  expect(onStopRequested).toHaveBeenCalledOnce();
});

test("a throw rejects with that error, drops the event's effects, and unlocks the directory", async () => {
  const directory = newDirectory();
  function onDeadline(cx) {
    cx.append("data/a", Uint8Array.of(1));
    fail();
  }
  const running = await start({ onDeadline, deadline: () => 0 }, { directory });
  await expect(running.ended).rejects.toBe(BUG);
  expect(fs.readdirSync(directory)).toEqual([]);
});

test("a halt with a code other than 0 rejects, even if a kill follows", async () => {
  const running = await start({ onStopRequested: (cx) => cx.halt(7, "no way") });
  void running.stop();
  await expect(running.kill()).rejects.toMatchObject({
    message: "The actor halted with code 7: no way",
    cause: { code: 7, reason: "no way" },
  });
});

test.each([
  ["a bug", fail],
  ["not undefined", () => {}],
  ["not NaN", () => NaN],
])("a faulty deadline() is a crash: %s", async (message, deadline) => {
  const running = await start({ deadline });
  await expect(running.ended).rejects.toThrow(message);
});

test("facts receives the actor's log lines", async () => {
  const log = vi.fn();
  await start({ onStarted: (cx) => cx.facts.log("info", "hello", { a: 1 }) }, { facts: { log } });
  expect(log.mock.calls).toEqual([["info", "hello", { a: 1 }]]);
});

test.each([
  ["a bug", { ...idle, onStarted: fail }],
  ['needs the option "directory"', { ...idle, onStarted: (cx) => cx.list("data") }],
  ["lacks these methods: onDrained", { ...idle, onDrained: undefined }],
  ["must be an object, not [Function", () => idle],
])("a faulty actor fails the start: %s", (message, actor) => expect(startActor(actor)).rejects.toThrow(message));

test.each([
  ["data", "The options must be an object"],
  [{ port: 0 }, 'Did you mean "ports"?'],
  [{ ports: 0 }, "such as { client: 7000 }"],
  [{ ports: { peer: 0 } }, 'There is no port "peer"'],
  [{ ports: { secureClient: 0 } }, "needs TLS"],
  [{ ports: { client: "0" } }, "an integer from 0 to 65535, not '0'"],
  [{ ports: { client: 65_536 } }, "an integer from 0 to 65535"],
  [{ host: "" }, '"host" must be a string'],
  [{ host: "127.0.0.1" }, 'needs "ports"'],
  [{ directory: "" }, '"directory" must be a string'],
  [{ facts: { logs() {} } }, 'There is no fact "logs"'],
  [{ facts: { log: true } }, "must be a function"],
])("the options %j are refused", (options, message) => expect(start({}, options)).rejects.toThrow(message));

test("the simulator warns of a deadline that crashes the actor on the real host", () => {
  const emitWarning = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => emitWarning.mockRestore());
  const world = new Simulator({ seed: 1 });
  world.addHost({ name: "timerless", boot: () => ({ ...idle, deadline() {} }) }).start();
  expect(world.run()).toBe("quiet");
  expect(emitWarning.mock.calls[0]?.[0]).toMatch(/deadline\(\) of host "timerless" .* not undefined/);
});
