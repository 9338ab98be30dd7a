// A deposed leader overwrites its successor's entries, until it sends a fencing token.
// Run: node examples/fencing/fencing.test.js
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { always, simulate, sometimes } from "vivarium/testing";

function testService(name, FENCING) {
  return simulate({ name }, (world) => {
    const FILE = join(world.directory("store"), "store.json");
    world.process("store", new URL("store.ts", import.meta.url), { env: { FILE, PORT: "80" }, daemon: true });

    const env = { ZOOKEEPER: world.connectString, STORE: "http://store/", FENCING };
    for (const name of ["ann", "bob"]) {
      world.process(name, new URL("service.ts", import.meta.url), { env, daemon: true, restartAfter: 100 });
    }

    let stored = [];
    always(world, "the store loses no entry", () => {
      const previous = stored;
      if (existsSync(FILE)) stored = JSON.parse(readFileSync(FILE, "utf8")).entries;
      return previous.every((entry, i) => stored[i] === entry);
    });
    sometimes(world, "the leader changes", () => new Set(stored).size > 1);
  });
}

await test("without fencing, entries are lost", (t) =>
  assert.rejects(testService(t.name, "off"), (error) => {
    console.log(error.message);
    return error.violation.property === "the store loses no entry";
  }));

await test("with fencing, none is", async (t) => console.log(await testService(t.name, "on")));
