import type { LookupAddress } from "node:dns";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { AddressBook, LOOKUP_PATIENCE, REFRESH_INTERVAL, UNKNOWN_INTERVAL } from "../../../net/host/address-book.ts";

let zone: Map<string, string | Promise<LookupAddress[]>>;
let asked: string[];
let lines: string[];
let book: AddressBook;

beforeEach(async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"] });
  [zone, asked, lines] = [new Map([["zk1", "10.0.0.1"]]), [], []];
  book = new AddressBook(
    ["zk1", "zk2", "10.0.0.3"],
    (level, _message, fields) => lines.push([level, ...Object.values(fields!)].join(" ")),
    async (name) => {
      asked.push(name);
      const found = zone.get(name);
      if (found === undefined) throw new Error("ENOTFOUND");
      return typeof found === "string" ? [{ address: found, family: 4 }] : found;
    },
  );
  book.start();
  await vi.advanceTimersByTimeAsync(0);
});
afterEach(() => {
  book.stop();
  vi.useRealTimers();
});

function find(name: string): Promise<unknown> {
  return new Promise((resolve) => book.lookup(name, {}, (error, address) => resolve(error?.message ?? address)));
}

test("when DNS fails, a peer's cached address is used, even if never dialled, and one line is logged", async () => {
  expect(asked).toEqual(["zk1", "zk2"]);
  zone.clear();
  expect([await find("zk1"), await find("zk1"), await find("zk2")]).toEqual(["10.0.0.1", "10.0.0.1", "ENOTFOUND"]);
  expect(lines).toEqual(["warn zk2 ENOTFOUND", "warn zk1 ENOTFOUND 10.0.0.1"]);
  zone.set("zk1", "10.0.0.9");
  expect(await find("zk1")).toBe("10.0.0.9");
  expect(lines.at(-1)).toBe("info zk1 10.0.0.9");
});

test("peers' addresses are refreshed in the background, also for new, moved or once unresolvable names", async () => {
  zone.set("zk2", "10.0.0.2").set("zk1", "10.0.0.9").set("zk4", "10.0.0.4");
  await vi.advanceTimersByTimeAsync(UNKNOWN_INTERVAL);
  zone.delete("zk2");
  await vi.advanceTimersByTimeAsync(REFRESH_INTERVAL);
  book.setMembers(["zk1", "zk2", "zk4"]);
  await vi.advanceTimersByTimeAsync(0);
  zone.clear();
  expect(await Promise.all(["zk1", "zk2", "zk4"].map(find))).toEqual(["10.0.0.9", "10.0.0.2", "10.0.0.4"]);
  expect([...book]).toContain("zk4");
});

test("a DNS look-up that hangs is waited for once, is not repeated, and its late result is used", async () => {
  let answer!: (found: LookupAddress[]) => void;
  zone.set("zk1", new Promise((resolve) => (answer = resolve)));
  const first = find("zk1");
  await vi.advanceTimersByTimeAsync(LOOKUP_PATIENCE);
  expect(await first).toBe("10.0.0.1");
  await vi.advanceTimersByTimeAsync(2 * REFRESH_INTERVAL);
  for (let i = 0; i < 10; i++) expect(await find("zk1")).toBe("10.0.0.1");
  expect(asked.filter((name) => name === "zk1").length).toBe(2);
  expect(lines).toContain("warn zk1 no answer within 250 ms 10.0.0.1");
  answer([{ address: "10.0.0.9", family: 4 }]);
  await vi.advanceTimersByTimeAsync(0);
  zone.clear();
  expect(await find("zk1")).toBe("10.0.0.9");
});
