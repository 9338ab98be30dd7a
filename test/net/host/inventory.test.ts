import { randomBytes } from "node:crypto";
import fs from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { Inventory } from "../../../net/host/inventory.ts";
import { Site } from "../site.ts";

const SNAPSHOT = "data/version-2/snapshot.5";

function inventoryOf(site) {
  const inventory = new Inventory({ data: site.path("data"), log: site.path("data") }, []);
  inventory.onRecovered();
  return async (end = -1) => (await inventory.inspect(() => end)).files.filter(({ state }) => state !== "intact");
}

test("a hole in a log is noticed, although a direct write has filled the last block again", async () => {
  const site = new Site();
  // "B" ends an entry.
  const log = site.write("data/version-2/log.1", "B".repeat(8192));
  const changes = inventoryOf(site);
  for (const end of [4000, 4200, 4300, 4400]) expect(await changes(end)).toEqual([]);
  fs.writeFileSync(log, Buffer.alloc(8192, "B").fill(0, 100, 4096));
  expect(await changes(4500)).toEqual([{ file: "log/version-2/log.1", state: "replaced" }]);
});

test("a large directory with an unknown file is not listed at every inspection", async () => {
  const site = new Site();
  for (let i = 1; i <= 501; i++) site.write(`data/version-2/snapshot.${i}`, "");
  const changes = inventoryOf(site);
  site.write("data/version-2/snapshot.0.gz", "");
  await changes();
  await changes();
  const readdir = vi.spyOn(fs.promises, "readdir");
  onTestFinished(() => readdir.mockRestore());
  expect(await changes()).toEqual([{ file: "data/version-2/snapshot.0.gz", state: "unknown" }]);
  expect(readdir).not.toHaveBeenCalled();
});

/** The server has loaded `snapshot.5`. */
function withLoadedSnapshot() {
  const [site, bytes] = [new Site(), randomBytes(600_000)];
  const file = site.write(SNAPSHOT, bytes);
  const inventory = new Inventory({ data: site.path("data"), log: site.path("data") }, []);
  inventory.onRead(SNAPSHOT, 0, 0, bytes.subarray(0, 1000), false);
  inventory.onRead(SNAPSHOT, 0, 1000, bytes.subarray(1000), true);
  inventory.onRecovered();
  return { inventory, file, bytes, state: async () => (await inventory.inspect(() => -1)).files[0].state };
}

test("a snapshot counts as replaced until all its bytes are back, and is read once for each change", async () => {
  const { file, bytes, state } = withLoadedSnapshot();
  const open = vi.spyOn(fs.promises, "open");
  onTestFinished(() => open.mockRestore());
  const other = Buffer.concat([bytes.subarray(0, -1), Buffer.of(~bytes.at(-1))]);
  for (const [i, contents] of [bytes.subarray(0, 9), other, bytes].entries()) {
    fs.writeFileSync(file, contents);
    fs.utimesSync(file, i, i);
    const expected = contents === bytes ? "intact" : "replaced";
    expect([await state(), await state()]).toEqual([expected, expected]);
    expect(open).toHaveBeenCalledTimes(i + 1);
  }
});

test.each([
  ["intact", () => {}],
  ["unknown", (inventory) => inventory.onChanged("data/version-2/rewriting", "removed")],
])("a snapshot that returns is the server's own, unless the history was rewritten: %s", async (expected, meanwhile) => {
  const { inventory, file, bytes, state } = withLoadedSnapshot();
  fs.rmSync(file);
  expect(await state()).toBe("removed");
  inventory.forgetRemoved();
  meanwhile(inventory);
  fs.writeFileSync(file, bytes);
  expect(await state()).toBe(expected);
});
