/** On real sockets, a leader that does not know of its successor answers no sync, and refuses no live session. */
import { expect, onTestFinished, test } from "vitest";
import { connect } from "../../net/client/client.ts";
import { until } from "../support/until.ts";
import { startMembers } from "./proxied-members.ts";
import { leaderFirst } from "./site.ts";

const CLIENT = { sessionTimeout: 60_000, reconnectDelayMax: 50 };
const metricOf = async (site, name) => Number(new RegExp(`zk_${name}\\t(\\d+)`).exec(await site.word("mntr"))?.[1]);

test("a deposed leader lets a sync and a new session wait until it steps down", async () => {
  const { proxy, sites } = await startMembers("syncLimit=300", "4lw.commands.whitelist=*");
  const [old, ...others] = await leaderFirst(sites);
  const nameOf = (site) => `server${sites.indexOf(site) + 1}`;
  const reader = await old.connect(CLIENT);
  for (const other of others) {
    proxy.block(nameOf(old), nameOf(other));
    proxy.block(nameOf(other), nameOf(old));
    proxy.cut(nameOf(other), nameOf(old), "half");
  }
  const writer = await others[0].connect(CLIENT);
  await writer.create("/new", "", { mode: "ephemeral" });

  const read = reader.sync("/", { retry: true }).then(() => reader.exists("/new"));
  const { id, password } = writer.session;
  const resumed = connect(`127.0.0.1:${old.server.clientPort}`, { ...CLIENT, session: { id, password } });
  onTestFinished(async () => (await resumed).close());
  await until("the sync waits", async () => (await metricOf(old, "pending_syncs")) === 1);
  await until("the handshake has arrived", async () => (await metricOf(old, "connection_revalidate_count")) > 0);

  proxy.heal();
  for (const other of others) proxy.cut(nameOf(other), nameOf(old));
  expect(await read).toMatchObject({ ephemeralOwner: id });
  expect((await resumed).session.id).toBe(id);
});
