// A committer is told that a batch is complete, lists it on a server that lags, and leaves out some of its entries.
// Report: https://github.com/pravega/pravega/pull/3985
import { createServer } from "node:http";
import { control, fixed, ignore, retrying, sessionEnd, stage } from "./harness.mjs";

async function entriesOf(zk, batch) {
  // A write needs a quorum. A sync does not, so a deposed leader could answer it.
  if (fixed) await zk.setData("/entries", batch);
  return (await zk.getChildren("/entries")).filter((entry) => entry.startsWith(`${batch}-`));
}

async function requestCommit(sleep, log, batch) {
  for (;;) {
    try {
      const response = await fetch(`http://committer:8080/${batch}`, {
        method: "POST",
        signal: AbortSignal.timeout(2000),
      });
      const body = await response.json();
      if (response.ok) return body;
    } catch (error) {
      log(`the committer did not answer: ${error.message}`);
    }
    await sleep(200);
  }
}

async function test(world) {
  const setup = await world.connect();
  await setup.create("/entries");
  await setup.close();
  const follower = world.servers.find((server) => server !== world.leader);
  const others = world.servers.filter((server) => server !== follower);

  world.process(
    "committer",
    async ({ connect }) => {
      const zk = await connect(control ? { hosts: follower } : {});
      createServer((request, response) => {
        entriesOf(zk, request.url.slice(1)).then(
          (entries) => response.end(JSON.stringify(entries)),
          (error) => response.writeHead(503).end(JSON.stringify(error.message)),
        );
      }).listen(8080);
      await sessionEnd(zk);
      throw new Error("the session has expired"); // The supervisor restarts the committer.
    },
    { daemon: true, restartAfter: 200 },
  );

  world.process(
    "writer",
    async ({ connect, sleep, log }) => {
      const zk = await connect(control ? { hosts: others.join() } : {});
      for (const batch of ["a", "b", "c", "d"]) {
        await sleep(250); // Collects events.
        if (control && batch === "b") world.partition([[follower], others], 300);
        const entries = [`${batch}-1`, `${batch}-2`];
        for (const entry of entries) {
          await retrying(sleep, () => zk.create(`/entries/${entry}`).catch(ignore("NODEEXISTS")));
        }
        const committed = await requestCommit(sleep, log, batch);
        const missing = entries.filter((entry) => !committed.includes(entry));
        if (missing.length > 0)
          world.reportViolation("a commit covers its whole batch", `it left out ${missing.join()}`);
      }
      await zk.close();
    },
    { restartAfter: 200 },
  );
}

await stage("stale-follower-read", test);
