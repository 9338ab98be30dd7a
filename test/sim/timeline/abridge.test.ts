import { expect, test } from "vitest";
import { abridge } from "../../../sim/timeline/abridge.ts";

test("a long loop without a short period does not displace its beginning", () => {
  const loop = Array.from({ length: 200 }, (_, i) => `server${i % 5} closes the connection`);
  const lines = ["client1 reconnects", ...loop].map((text, at) => ({ at, text, weight: "turn" }));
  const short = abridge(lines, new Map(), () => ({ format: () => "" }));
  expect(short.slice(0, 6)).toEqual(lines.slice(0, 6));
  expect(short[6].text).toContain("183 events omitted");
  expect(short.slice(7)).toEqual(lines.slice(-12));
});

test("what clients suffered stays before later milestones", () => {
  const suffered = ["leader", "unanswered", "expiry"].map((topic) => ({ at: 0, text: topic, weight: "minor", topic }));
  const later = Array.from({ length: 100 }, (_, at) => ({ at, text: `event ${at}`, weight: "turn" }));
  expect(abridge([...suffered, ...later], new Map(), () => ({ format: () => "" })).slice(0, 3)).toEqual(suffered);
});

test("a passing run keeps its elections and expiries before its timeouts and its last lines", () => {
  const topics = ["election", "expiry", "timeout", "reconnect"].flatMap((topic) => Array(18).fill(topic));
  const lines = topics.map((topic, at) => ({ at, text: `event ${at}`, weight: "minor", topic }));
  expect(abridge(lines, new Map(), () => ({ format: () => "" }), "passed").slice(0, 36)).toEqual(lines.slice(0, 36));
});
