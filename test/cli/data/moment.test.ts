import { expect, test } from "vitest";
import { formatTime, parseTarget } from "../../../cli/data/moment.ts";

const NOW = new Date(2025, 2, 10, 16, 0, 0);
const local = (...parts: [number, number, number, number, number?, number?]) => new Date(2025, ...parts).getTime();

test.each([
  ["0x10000002A", { zxid: 0x10000002a }],
  ["0x1fffff0000002a", { zxid: 0x1fffff0000002a }],
  ["14:30", { time: local(2, 10, 14, 30) }],
  [" 2:30pm ", { time: local(2, 10, 14, 30) }],
  ["yesterday 9pm", { time: local(2, 9, 21, 0) }],
  ["10 minutes ago", { time: local(2, 10, 15, 50) }],
  ["2025-03-01 14:30:05", { time: local(2, 1, 14, 30, 5) }],
  ["2025-03-01 14:30:05,123", { time: local(2, 1, 14, 30, 5, 123) }],
  ["1 March 2025 14:30", { time: local(2, 1, 14, 30) }],
  ["2025-03-01T14:30:05.250Z", { time: Date.UTC(2025, 2, 1, 14, 30, 5, 250) }],
  ["2025-03-01 14:30 UTC", { time: Date.UTC(2025, 2, 1, 14, 30) }],
  ["2025-03-01 14:30 +01:00", { time: Date.UTC(2025, 2, 1, 13, 30) }],
  ["Sat Mar 01 14:30:05 UTC 2025", { time: Date.UTC(2025, 2, 1, 14, 30, 5) }],
  ["2025-03-01 14:30:05.5", { time: local(2, 1, 14, 30, 5, 500) }],
  ["14:30:05.05", { time: local(2, 10, 14, 30, 5, 50) }],
  ["2025-03-01 14:30:05.123456", { time: local(2, 1, 14, 30, 5, 123) }],
  ["2025-03-01T14:30:05.123456789Z", { time: Date.UTC(2025, 2, 1, 14, 30, 5, 123) }],
  ["2025-03-01 10:30:05-05:00", { time: Date.UTC(2025, 2, 1, 15, 30, 5) }],
  ["2025-03-01 10:30:05.25-03", { time: Date.UTC(2025, 2, 1, 13, 30, 5, 250) }],
  ["2025-03-01 10:30:05 -0330", { time: Date.UTC(2025, 2, 1, 14, 0, 5) }],
  ["2025-03-01 10:30 -05:00", { time: Date.UTC(2025, 2, 1, 15, 30) }],
  ["Sat Mar  1 14:30:05 -03 2025", { time: Date.UTC(2025, 2, 1, 17, 30, 5) }],
  ["1740839405123", { time: 1740839405123 }],
  ["Monday 14:30", { time: local(2, 10, 14, 30) }],
  ["Monday 17:00", { time: local(2, 3, 17, 0) }],
  ["Tuesday 14:30", { time: local(2, 4, 14, 30) }],
  ["Sunday 14:30", { time: local(2, 9, 14, 30) }],
  ["@1740839405", { time: 1740839405000 }],
])("moments: %s is understood", async (text, target) => {
  expect(await parseTarget("--at", text, NOW)).toEqual(target);
});

test.each([
  ["4294967338", "hexadecimal with 0x"],
  ["10000002a", "hexadecimal with 0x"],
  ["01/02/2025 14:30", "order of day and month"],
  ["1.2.2025 14:30", "order of day and month"],
  ["3/4 14:30", "order of day and month"],
  ["2025-03-01", "add the time of day"],
  ["yesterday", "add the time of day"],
  ["14:30 Europe/Berlin", "set the variable TZ"],
  ["14:30 to 15:00", "expected a zxid"],
  ["10:00-11:00", "expected a zxid"],
  ["next Tuesday 14:30", "is in the future"],
  ["17:00", "is in the future"],
  ["", "expected a zxid"],
  ["x".repeat(1e6), "expected a zxid"],
])("moments: a doubtful one is refused (%#)", async (text, reason) => {
  await expect(parseTarget("--at", text, NOW)).rejects.toThrow(reason);
});

test("moments: a time is shown with its instant and zone", () => {
  expect(formatTime(0)).toMatch(/^1970-01-01T00:00:00.000Z \(.+\)$/);
});
