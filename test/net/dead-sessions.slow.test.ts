/** On real sockets, a client is disconnected although its server could go on sending in a session that may have expired. */
import { expect, onTestFinished, test } from "vitest";
import { connect } from "../../net/client/client.ts";
import { until } from "../support/until.ts";
import { modeOf } from "../../real/servers/four-letter-word.ts";
import type { Members } from "./proxied-members.ts";
import { IDS, startMembers } from "./proxied-members.ts";
import { fullTest } from "../support/size.ts";

const EVENTS = 400;
const CLIENT = { sessionTimeout: 30_000, reconnectDelayMax: 50 };

function isolate({ proxy, id }: Members, how: "reset" | "silent"): void {
  for (const other of IDS.filter((one) => one !== id)) {
    proxy.block(`server${id}`, `server${other}`);
    proxy.block(`server${other}`, `server${id}`);
    if (how === "reset") proxy.cut(`server${id}`, `server${other}`);
  }
}

async function takeLock({ other }: Members): Promise<void> {
  const rival = await other.connect(CLIENT);
  await until("the lock is free", () => rival.create("/lock", "rival", { mode: "ephemeral" }).catch(() => false));
}

fullTest("a server that leaves the quorum disconnects a client that has undelivered watch events", async () => {
  const members = await startMembers("syncLimit=25");
  const { proxy, own } = members;
  const port = await proxy.open({ from: "holder", to: "own", port: "client", target: own.server.clientPort });
  const holder = await connect(`127.0.0.1:${port}`, { ...CLIENT, sessionTimeout: 6000 });
  onTestFinished(() => holder.close());
  const busy = `/${"n".repeat(30_000)}`;
  await holder.create("/lock", "holder", { mode: "ephemeral" });
  await holder.create(busy);
  let told = 0;
  await holder.addWatch(busy, "persistent", ({ type }) => void (type !== "none" && told++));
  // The events are 12 MB, and a minute of reading.
  proxy.impair("own", "holder", { bytesPerMilli: 200 });
  const writer = await own.connect(CLIENT);
  // All servers share this thread. On a busy machine, one burst would delay their ACKs and pings beyond syncLimit.
  for (let sent = 0; sent < EVENTS; sent += 20)
    await Promise.all(Array.from({ length: 20 }, () => writer.setData(busy, "")));
  await writer.close();
  expect(holder.state).toBe("connected");

  isolate(members, "reset");
  await takeLock(members);
  expect(holder.state).not.toBe("connected");
  expect(told).toBeLessThan(EVENTS / 2);
});

test("a partitioned follower disconnects a client whose timeout is shorter than syncLimit", async () => {
  const members = await startMembers("syncLimit=300");
  const holder = await members.own.connect({ ...CLIENT, sessionTimeout: 3000 });
  await holder.create("/lock", "holder", { mode: "ephemeral" });
  isolate(members, "silent");
  await takeLock(members);
  await until("the holder gives up its session", () => holder.state === "expired");
  expect(modeOf(await members.own.word("srvr"))).toBe("follower");
});

test("a read-only member does not resume a global session, and serves a new one", async () => {
  const members = await startMembers("syncLimit=25", "readonlymode.enabled=true");
  const holder = await members.own.connect({ ...CLIENT, sessionTimeout: 4000, readOnly: true });
  await holder.create("/lock", "holder", { mode: "ephemeral" });
  const states: string[] = [];
  holder.onState((state) => states.push(state));
  isolate(members, "reset");
  await takeLock(members);
  await until("the holder gives up its session", () => holder.state === "expired");
  expect(states).toEqual(["connecting", "expired"]);
  expect((await members.own.connect({ ...CLIENT, readOnly: true })).state).toBe("connectedReadOnly");
});
