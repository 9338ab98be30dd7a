import { expect, test } from "vitest";
import { LeaderElection, LeaderLatch, Sessions } from "../../recipes/index.ts";
import type { Lock } from "../../recipes/index.ts";
import { acrossSessions } from "../../recipes/sessions/sessions.ts";
import { simulate } from "../../testing/index.ts";
import { Code, ZooKeeperError } from "../../core/client/index.ts";
import type { ZooKeeper } from "../../core/client/index.ts";
import { childrenCount, TestServer } from "./server.ts";

const server = new TestServer();
const sessions = (): Sessions => server.sessions();

test("one LeaderLatch leads; when it is closed, the next one does, with a greater fencing token", async () => {
  const terms: string[] = [];
  const [one, two] = ["one", "two"].map(
    (id) => new LeaderLatch(sessions(), "/lead", { id, onElected: () => terms.push(id) }),
  );
  const first = await Promise.race([one!.elected(), two!.elected()]);
  const [leader, other] = one!.leads ? [one!, two!] : [two!, one!];
  expect([leader.leads, other.leads]).toEqual([true, false]);
  await leader.close();
  expect((await other.elected()).token).toBeGreaterThan(first.token);
  expect(await other.candidates()).toEqual([terms[1]]);
  await expect(leader.elected()).rejects.toThrow("the latch is closed");
  await other.close();
});

test("a leader whose session expires is notified, rejoins in a new session, and leads with a new token", async () => {
  const mine = sessions();
  const terms: Lock[] = [];
  const result = await new LeaderElection(mine, "/again").run(async (term) => {
    terms.push(term);
    if (terms.length > 1) return "done";
    await server.expire(await mine.current());
    await term.ended();
    return "not as the leader";
  });
  expect(result).toBe("done");
  expect(terms[1]!.token).toBeGreaterThan(terms[0]!.token);
});

test("an error thrown by the leader's task makes it resign and leave the election", async () => {
  const mine = sessions();
  const election = new LeaderElection(mine, "/clumsy", { id: "clumsy" });
  await expect(election.run(() => Promise.reject(new Error("oops")))).rejects.toThrow("oops");
  expect(await election.candidates()).toEqual([]);
});

test("if a leader's task resigns by itself, it is not run again, and run() gives its result or error", async () => {
  const election = new LeaderElection(sessions(), "/resigned");
  const resign = async (term: Lock): Promise<string> => {
    await term.release();
    return "done";
  };
  expect(await election.run(resign)).toBe("done");
  const fail = async (term: Lock): Promise<void> => {
    await using _ = term;
    throw new Error("oops");
  };
  await expect(election.run(fail)).rejects.toThrow("oops");
});

test("a LeaderLatch that gives up leadership rejoins behind the other candidates", async () => {
  const [one, two] = [sessions(), sessions()].map((each) => new LeaderLatch(each, "/released"));
  const first = await Promise.race([one!.elected(), two!.elected()]);
  const [leader, other] = one!.leads ? [one!, two!] : [two!, one!];
  await childrenCount(await server.client(), "/released", 2);
  await first.release();
  const second = await other.elected();
  expect(leader.leads).toBe(false);
  await second.release();
  expect((await leader.elected()).token).toBeGreaterThan(second.token);
  await Promise.all([one!.close(), two!.close()]);
});

test("a LeaderLatch's permanent error rejects its waiters, or else is an unhandled rejection", () =>
  simulate({ runs: 1, faults: [] }, async (world) => {
    const told: string[] = [];
    const main: Parameters<typeof world.process>[1] = async ({ connect, sleep, run }) => {
      let auth = [{ scheme: "digest", auth: "ann:secret" }];
      const mine = new Sessions((carried) => connect({ ...carried, auth }));
      const latch = new LeaderLatch(mine, "/latch", { acl: [{ perms: 31, scheme: "auth", id: "" }] });
      await latch.elected();
      // As after a mistake in changing them: the next session has no credentials.
      auth = [];
      const { session } = await mine.current();
      await (await connect({ session })).close();
      if (run === 1) return sleep(10_000);
      while (latch.leads) await sleep(1);
      await latch.elected().catch((error: ZooKeeperError) => told.push(error.code));
    };
    await world.process("ann", main, { restartAfter: 10 }).done;
    expect(told).toEqual(["INVALIDACL"]);
  }));

test("a Sessions provider does not busy-loop while its client is being closed", async () => {
  const mine = sessions();
  const closed = (await mine.current()).close();
  let asked = 0;
  await acrossSessions(mine, undefined, async (zk) => {
    if (++asked > 2) throw new Error("asked too often");
    await zk.exists("/");
  });
  expect(asked).toBe(2);
  await closed;
});

test("a Sessions provider that wraps one existing client ends when that client closes or expires", async () => {
  const [closed, expired] = [await server.client(), await server.client()];
  const [one, other] = [closed, expired].map((zk) => new Sessions(() => Promise.resolve(zk)));
  expect([await one!.current(), await other!.current()]).toEqual([closed, expired]);
  await closed.close();
  await expect(one!.current()).rejects.toThrow("the sessions are closed");
  const over = new Promise<void>((resolve) => expired.onState((state) => state === "expired" && resolve()));
  await server.expire(expired);
  await over;
  await expect(other!.current()).rejects.toThrow("the session ended (expired), and `open` returned the same client");
});

test("a Sessions provider that wraps one client that never connected does not retry forever", async () => {
  const zk = Promise.reject<ZooKeeper>(new ZooKeeperError(Code.CONNECTIONLOSS));
  await expect(new Sessions(() => zk).current()).rejects.toMatchObject({ code: "CONNECTIONLOSS" });
});

test("closing a Sessions provider rejects its waiters, and closes a client that connects afterwards", async () => {
  let give: (zk: ZooKeeper) => void = () => {};
  const mine = new Sessions(() => new Promise((resolve) => (give = resolve)));
  const told = [mine.current(), new LeaderElection(mine, "/never").run(() => {})].map((waiting) =>
    expect(waiting).rejects.toThrow("the sessions are closed"),
  );
  await mine.close();
  await Promise.all(told);
  const zk = await server.client();
  give(zk);
  await new Promise<void>((resolve) => zk.onClosing(resolve));
});

test("a closed Sessions provider gives out no more clients", async () => {
  const mine = sessions();
  const zk = await mine.current();
  expect(await mine.current()).toBe(zk);
  await mine.close();
  expect(zk.state).toBe("closed");
  await expect(mine.current()).rejects.toThrow("the sessions are closed");
});
