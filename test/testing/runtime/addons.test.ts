/** A native addon that can open sockets is refused in a simulated process. The addons here are mocks. */
import { mkdirSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { expect, test } from "vitest";
import { simulate } from "../../../testing/index.ts";
import { failureOf, ONCE } from "../failure.ts";
import { directoryForFile } from "../../support/file-directory.ts";

const require = createRequire(import.meta.url);
const project = directoryForFile("vivarium-addons-");

/** A 64-bit ELF file with only a table of symbols, whose one entry is imported. */
function binaryThatImports(symbol: string): Buffer {
  const [sections, symbols, names] = [64, 192, 216];
  const file = Buffer.alloc(names + symbol.length + 2);
  file.write("\x7fELF\x02\x01", "latin1");
  file.writeUInt32LE(sections, 0x28);
  file.writeUInt16LE(2, 0x3c);
  const fields = { 4: 11, 0x18: symbols, 0x20: 24, 0x28: 1, 0x58: names, 0x60: symbol.length + 2 };
  for (const [offset, value] of Object.entries(fields)) file.writeUInt32LE(value, sections + Number(offset));
  file.writeUInt32LE(1, symbols);
  file.write(symbol, names + 1);
  return file;
}

/** Loads a mock as Node loads an addon, and counts the calls that reach it. */
function loadAddon(name: string, binary: Buffer) {
  const file = path.join(project, "node_modules", name, "build/binding.node");
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, binary);
  const calls: string[] = [];
  class Client {
    init(): void {
      calls.push("init");
    }
  }
  // As Node-API defines methods.
  if (name !== "zookeeper") Object.freeze(Client.prototype);
  const real = require.extensions[".node"];
  require.extensions[".node"] = (module) => (module.exports = { Client, open: () => calls.push("open") });
  try {
    return { calls, addon: require(file) as { Client: typeof Client; open(): void } };
  } finally {
    require.extensions[".node"] = real;
  }
}

const run = (main: () => unknown, options = {}) =>
  simulate({ ...ONCE, servers: 1, ...options }, (world) => world.process("ann", main, { restartAfter: 100 }));

test.each([
  ["@acme/zk", binaryThatImports("connect")],
  ["zookeeper", Buffer.from("a binary of another platform")],
])("addons: %s is refused by name before a call reaches it, even if the error is caught", async (name, binary) => {
  const { addon, calls } = loadAddon(name, binary);
  const made = new addon.Client();
  for (const use of [() => addon.open(), () => new addon.Client(), () => made.init()]) {
    const { message } = await failureOf(run(() => Promise.resolve().then<unknown>(use).catch(String)));
    expect(message).toMatch(new RegExp(`^ann fails: .*the native addon ${name}.*vivarium chaos`));
  }
  expect(calls).toEqual([]);
  made.init();
  expect([calls, made instanceof addon.Client]).toEqual([["init"], true]);
});

test("addons: one that opens no sockets works, and so does one that the test allows", async () => {
  const [hash, database] = [
    loadAddon("hash", binaryThatImports("memcpy")),
    loadAddon("db", binaryThatImports("connect")),
  ];
  await run(() => [hash.addon.open(), database.addon.open()], { allowAddons: ["db"] });
  expect([hash.calls, database.calls]).toEqual([["open"], ["open"]]);
});
