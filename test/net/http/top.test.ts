import net from "node:net";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";
import { formatSession } from "../../../core/base/ids.ts";
import { httpGet } from "../loopback.ts";
import { ADMIN, Site } from "../site.ts";

const start = (): Promise<Site> => new Site(...ADMIN, "forceSync=no").start();

const top = ({ server }: Site, query: string) => httpGet(server.adminPort, `/commands/top?${query}`);

test("top: lists the largest subtrees and the busiest sessions, and no data", async () => {
  const site = await start();
  const [busy, quiet] = [await site.connect(), await site.connect()];
  for (const path of ["/app/many/1", "/app/many/2", "/app/many/3"]) await busy.create(path, "", { recursive: true });
  await quiet.create('/app/"large"', "secret");
  const { body: reply } = await top(site, "path=/app&limit=2&depth=1&seconds=0");
  const large = { path: '/app/"large"', nodes: 1, bytes: 6, children: 0 };
  expect(JSON.parse(reply)).toMatchObject({
    path: "/app",
    nodes: 6,
    bytes: 6,
    subtrees_by_nodes: [{ path: "/app/many", nodes: 4, bytes: 0, children: 3 }, large],
    subtrees_by_bytes: [large],
    sessions: [
      { session: formatSession(busy.session.id) },
      { session: formatSession(quiet.session.id), packets_received: 2, packets_sent: 2 },
    ],
    error: null,
  });
  expect(reply).not.toContain("secret");
});

test("top: by default only the packets of the next second count, and a caller may half-close", async () => {
  const site = await start();
  const [earlier, now] = [await site.connect(), await site.connect()];
  await Promise.all(Array.from({ length: 50 }, () => earlier.exists("/")));
  const reading = setInterval(() => void now.exists("/").catch(() => {}), 50);
  const reply = await text(net.connect(site.server.adminPort!, "127.0.0.1").end("GET /commands/top HTTP/1.0\r\n\r\n"));
  clearInterval(reading);
  const { sessions } = JSON.parse(reply.slice(reply.indexOf("{"))) as { sessions: Record<string, unknown>[] };
  expect(sessions[0]).toMatchObject({ session: formatSession(now.session.id), last_operation: "EXIS" });
});

test("top: a bad parameter gets an error that names it", async () => {
  const site = await start();
  const errors = {
    "limt=5": '400 Unknown parameter "limt"; top takes path, depth, limit, seconds',
    "limit=1&limit=2": "400 The parameter limit is given more than once",
    "limit=101": '400 limit must be a whole number from 1 to 100, not "101"',
    "depth=0": '400 depth must be a whole number from 1 to 100, not "0"',
    "seconds=": '400 seconds must be a whole number from 0 to 10, not ""',
    "seconds=0.5": '400 seconds must be a whole number from 0 to 10, not "0.5"',
    "path=app": "400 Invalid path: ",
    "path=/none": "404 There is no node /none",
  };
  for (const [query, expected] of Object.entries(errors)) {
    const { status, body } = await top(site, query);
    expect(`${status} ${(JSON.parse(body) as { error: string }).error}`).toContain(expected);
  }
});
