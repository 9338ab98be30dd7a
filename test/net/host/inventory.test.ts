import fs from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { Inventory } from "../../../net/host/inventory.ts";
import { Site } from "../site.ts";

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
