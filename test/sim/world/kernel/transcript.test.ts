import { expect, test } from "vitest";
import { idle } from "../../../../core/index.ts";
import { Ensemble, FAST_NETWORK, Simulator } from "../../../../sim/index.ts";

function run(methods, { isRecorded = true, ...options } = {}) {
  const world = new Simulator({ seed: 1, network: { ...FAST_NETWORK, segmentation: "whole" }, ...options });
  const lines = isRecorded ? world.trace.record().lines : [];
  world.addHost({ name: "b", boot: () => idle, listens: [{ address: "b:1", port: "client" }] }).start();
  world.addHost({ name: "a", boot: () => ({ ...idle, ...methods }) }).start();
  world.run();
  return { text: lines.join("\n"), lines, hash: world.hash };
}
const sending = (bytes) => ({ onStarted: (cx) => cx.connect("b:1"), onConnected: (cx, conn) => cx.send(conn, bytes) });

test("text is shown where it is sent, received, appended and read", () => {
  const bytes = Buffer.from('{"é":1}\n');
  expect(run(sending(bytes)).text).toMatch(
    /send conn 1 9 bytes '\{"é":1\}\\n'\n[^]*received +conn 1 9 bytes '\{"é":1\}\\n'/,
  );
  const { text } = run({
    onStarted(cx) {
      cx.append("data/a", Buffer.from("xit's\\"), 1);
      cx.readAt("data/a", 0, 2);
    },
  });
  expect(text).toContain(String.raw`append data/a 5 bytes 'it\'s\\'`);
  expect(text).toContain("read 2 bytes 'it'");
});

test.each([
  ["binary", Uint8Array.of(0, 0, 0, 200, 65), "5 bytes"],
  [
    "text behind a length",
    Buffer.from("\0\0\0\x0Fvote for term 7"),
    String.raw`19 bytes '\u0000\u0000\u0000\u000fvote for term 7'`,
  ],
  ["long", Buffer.alloc(5000, "x"), `5000 bytes '${"x".repeat(400)}'…`],
])("a payload that is %s", (_, bytes, shown) => {
  const line = run(sending(bytes)).lines.find((one) => one.includes("send"));
  expect(line.split("send conn 1 ")[1]).toBe(shown);
});

test("log lines are in the line of their event, also if it throws", () => {
  const onStarted = (cx) => {
    cx.facts.log("warn", "elected", { term: 2n, by: new Set(["b"]), why: "timeout", error: new Error("late") });
    throw new Error("broken");
  };
  const { text } = run({ onStarted }, { onExit: (_host, _exit) => {} });
  expect(text).toMatch(
    /started +run 1 +\| log warn 'elected' term=2 by=\["b"\] why='timeout' error='late'\n.*threw +broken/,
  );
});

test("recording changes no hash, whatever is logged", () => {
  const circular = {};
  circular.self = circular;
  const actor = {
    ...sending(Buffer.from("text")),
    onStarted(cx) {
      cx.facts.log("info", "circular", { circular });
      cx.facts.log("info", Object.create(null));
      cx.connect("b:1");
    },
  };
  expect(run(actor).text).toContain("circular=(cannot be printed)");
  expect(run(actor).hash).toBe(run(actor, { isRecorded: false }).hash);
});

test("no text of an actor can forge a line or drive a terminal", () => {
  const text = "one\ntwo \u001b[2J \u202e and enough other text";
  const { lines } = run({
    ...sending(Buffer.from(text)),
    onDeadline(cx) {
      cx.facts.log(text, text, { [text]: { text } });
      cx.halt(0, text);
    },
    deadline: () => 2000,
  });
  expect(lines.join("").match(/\\u001b/g)).toHaveLength(7);
  expect(lines.join("")).not.toMatch(/[\p{Cc}\u202e]/u);
});

test("the transcript ends with the halt for which onExit throws", () => {
  const onExit = (_host, exit) => expect.fail(exit.reason);
  const world = new Simulator({ seed: 1, onExit });
  const { lines } = world.trace.record();
  world.addHost({ name: "a", boot: () => ({ ...idle, onStarted: (cx) => cx.halt(1, "corrupt") }) }).start();
  expect(() => world.run()).toThrow("corrupt");
  expect(lines.at(-1)).toContain("halt 1 corrupt");
});

test("the transcript of an ensemble has neither payloads nor log lines", () => {
  const onStarted = (cx) => {
    cx.facts.log("info", "hello");
    cx.append("data/a", Buffer.from("hello"));
  };
  const ensemble = new Ensemble({ seed: 1, servers: 1, boot: () => ({ ...idle, onStarted }) });
  const { lines } = ensemble.world.trace.record();
  ensemble.start();
  ensemble.world.run();
  expect(lines[0]).toMatch(/\| append data\/a 5 bytes$/);
});
