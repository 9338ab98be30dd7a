/** `vivarium chaos` as a user runs it: verdicts, saved failures, and what is left behind. Concurrent, because runs mostly wait. */
import { writeFileSync } from "node:fs";
import { createServer } from "node:net";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { TestContext } from "vitest";
import { expect, test } from "vitest";
import { connect } from "../../../net/connect.ts";
import { DEFAULTS, formatSchedule } from "../../../real/chaos/schedule.ts";
import { directoryForFile } from "../../support/file-directory.ts";
import { freePort, Process } from "../../interop/support/processes.ts";
import { CLIENT, CONNECT, invoke, isRunning } from "./invoke.ts";
import { fullOnly, fullTest, sample } from "../../support/size.ts";

const directory = directoryForFile("vivarium-schedules-");
const JAAS = path.join(import.meta.dirname, "jaas.conf");

/** Runs chaos with a schedule, on a script that has already opened a session. */
function start(t: TestContext, words: string[], script = "", faults: unknown[] = []) {
  return invoke(t, words, CONNECT + script, faults);
}

const LOST_REPLY = {
  when: { client: "client1", nth: 1, write: "answered" },
  fault: { kind: "cut", from: "client1", to: "servers", how: "reset" },
};

// First, because it takes longest.
fullTest.concurrent(
  "chaos: a hang's report names pending watches and node owners; it is shrunk despite a short time limit",
  async (t) => {
    const script = `
    const queued = process.env.VIVARIUM_RUN_DIR + "/queued";
    if (client === "client1") while (!fs.existsSync(queued)) await sleep(20);
    for (;;) {
      try {
        const mine = await zk.create("/lock-", null, { mode: "ephemeral_sequential" });
        const ahead = (await zk.getChildren("/")).filter((name) => "/" + name < mine).sort().at(-1);
        fs.writeFileSync(queued, "");
        if (!ahead) break;
        console.log(client + " waits for " + ahead);
        await new Promise((gone) => zk.getData("/" + ahead, { watch: gone }).catch(gone));
        break;
      } catch {
        console.log(client + " starts over");
      }
    }
    await zk.close()`;
    const cut = {
      when: { says: "getChildren", to: "client2", nth: 1 },
      fault: { ...LOST_REPLY.fault, from: "client2" },
    };
    const slow = { when: { at: 0 }, fault: { kind: "slow", from: "servers", to: "client1", by: 2, lasts: 100 } };
    const run = start(t, ["--clients", "2", "--timeout", "6", "--shrink-seconds", "1", ...CLIENT], script, [
      cut,
      slow,
      slow,
    ]);
    const output = await run.ends(1);
    expect(output).toMatch(/client1 waits for[^]*client2 starts over/);
    expect(output).toMatch(/client1 watches \/lock-0+1, which is owned by client2 \(session 0x/);
    expect(output).toMatch(/client2 watches \/lock-0+, which is owned by client2 itself/);
    expect(JSON.parse(run.saved("schedule.json")).faults).toEqual([cut]);
  },
);

fullTest.concurrent(
  "chaos: finds a bug in a command's last write, and saves the failing run's files for CI",
  async (t) => {
    const script = `${CONNECT}
    const retry = (call) => call().catch(() => retry(call));
    for (let i = 0; i < 10; i++) await retry(() => zk.setData("/", "x"));
    await retry(() => zk.create("/job-", null, { mode: "persistent_sequential" }));
    const jobs = (await retry(() => zk.getChildren("/"))).length - 1;
    fs.writeFileSync("result.txt", jobs + " queued");
    fs.writeFileSync(process.env.VIVARIUM_RUN_DIR + "/own.txt", "kept");
    console.log("<jobs> & more");
    process.exitCode = jobs - 1`;
    const run = invoke(
      t,
      ["--faults", "lost-reply", "--runs", "5", "--repeat", "0", "--keep", "result.txt", ...CLIENT],
      script,
    );
    expect(await run.ends(1)).toMatch(/without faults passed[^]*Replay: .* --keep result.txt -- /);
    expect(JSON.parse(run.saved("schedule.json")).faults).toMatchObject([{ when: { says: "create /job-:", nth: 1 } }]);
    expect([run.read("result.txt"), run.saved("files/result.txt"), run.saved("run-dir/own.txt")]).toEqual([
      "1 queued",
      "2 queued",
      "kept",
    ]);
    expect(run.read("out", "junit.xml")).toMatch(
      /failures="1"[^]*<failure type="command failed".*&lt;jobs&gt; &amp; more/,
    );
    expect(JSON.parse(run.read("out", "report.json"))).toMatchObject({
      finished: true,
      failures: [{ withoutFaults: false }],
    });
  },
);

test.concurrent("chaos: a command that fails without faults is reported as broken, and no fault is tried", async (t) => {
  const output = await invoke(t, CLIENT, `${CONNECT} process.exit(3)`).ends(1);
  expect(output).toMatch(/without faults FAILED[^]*broken by itself/);
  expect(output).not.toMatch(/seed 1 |Repeating/);
});

test.concurrent("chaos: a pass reports fault coverage, and warns of clients that never contended and writes beyond --span", async (t) => {
  const script = `
    const done = process.env.VIVARIUM_RUN_DIR + "/done";
    if (client === "client2") while (!fs.existsSync(done)) await sleep(20);
    ${CONNECT}
    for (const data of ["a", "b"]) await zk.setData("/", data).catch(() => {});
    await zk.close();
    fs.writeFileSync(done, "")`;
  const output = await invoke(
    t,
    ["--clients", "2", "--runs", "1", "--span", "1", "--faults", "lost-reply", ...CLIENT],
    script,
  ).ends(0);
  expect(output).toMatch(
    /fault points: tried \d of 2 pairs[^]*4 of 8 points lay beyond --span[^]*the copies never contended/,
  );
});

fullTest.concurrent("chaos: an outage exposes a client that relies on its old session's node", async (t) => {
  const script = `for (;;) {
    const zk = await session({ retry: true, expireLocally: true });
    try {
      await zk.create("/member", null, { mode: "ephemeral" }).catch(() => {});
      for (let i = 0; i < 10; i++) await sleep(100).then(() => zk.exists("/member")).then((stat) => stat || process.exit(7));
      break;
    } catch {
      await zk.close();
    }
  }`;
  const words = [
    "--servers",
    "3",
    "--session-timeout",
    "2000",
    "--faults",
    "outage",
    "--shrink-seconds",
    "0",
    "--repeat",
    "0",
  ];
  expect(await invoke(t, [...words, ...CLIENT], script).ends(1)).toMatch(
    /FAILED .*struck: 1 outage[^]*exited with code 7/,
  );
});

fullTest.concurrent("chaos: empty containers go within a session timeout, or at once by a fault", async (t) => {
  const script = `${CONNECT}
    await zk.create("/latch", null, { mode: "container" });
    await zk.delete(await zk.create("/latch/a"));
    while (await zk.exists("/latch")) await sleep(20)`;
  const words = [
    "--session-timeout",
    "4000",
    "--timeout",
    "30",
    "--faults",
    "container-removal",
    "--runs",
    "1",
    ...CLIENT,
  ];
  expect(await invoke(t, words, script).ends(0)).toContain("Faults struck: 1 container-removal.");
});

fullTest.concurrent("chaos: time spent under a fault does not count towards the run's timeout", async (t) => {
  const expire = { when: { says: "exists", to: "client1", nth: 1 }, fault: { kind: "expire", host: "client1" } };
  const script = `while (await zk.exists("/").then(() => true, ({ message }) => !message.includes("SESSIONEXPIRED")));`;
  const output = await start(t, ["--session-timeout", "7000", "--timeout", "6", ...CLIENT], script, [expire]).ends(0);
  expect(output).toContain("struck: 1 expire");
});

fullTest.concurrent("chaos: a pause also stops a descendant process in another Unix session", async (t) => {
  const script = `
    if (!process.argv[2]) await new Promise(() => spawn(process.execPath, ["client.mjs", "child"], { detached: true }).on("exit", process.exit));
    const began = performance.now();
    await api("/strike", { kind: "pause", host: client, lasts: 1000 });
    process.exitCode = performance.now() - began > 900 ? 0 : 3`;
  const output = await start(t, CLIENT, script).ends(0);
  expect(output).toContain("struck: 1 pause");
  expect(output).not.toContain("out of reach");
});

fullTest.concurrent("chaos: a pause spares unrelated processes, and is not counted as injected", async (t) => {
  const script = `
    fs.writeFileSync("draft", JSON.stringify(process.env));
    fs.renameSync("draft", "env");
    while (!fs.existsSync("done")) await sleep(20)`;
  const pause = { when: { at: 0 }, fault: { kind: "pause", host: "client1", lasts: "forever" } };
  const heal = { when: { says: "sync", from: "client1", nth: 1 }, fault: { kind: "heal" } };
  const run = invoke(t, CLIENT, script, [pause, heal]);
  await run.wrote("env");
  // Like a build daemon's worker, it has the command's environment.
  const env = JSON.parse(run.read("env"));
  const stranger = new Process("sleep", ["100"], { env });
  const zk = await connect(env.ZOOKEEPER_HOSTS);
  t.onTestFinished(() => Promise.all([stranger.stop(), zk.close()]).then(() => {}));
  for (const began = performance.now(); performance.now() - began < 1500;) await zk.exists("/").then(() => sleep(50));
  await zk.sync("/");
  writeFileSync(run.file("done"), "");
  expect(await run.ends(2)).toMatch(
    /no effect: .*paused[^]*Faults struck: none[^]*pause does not count[^]*was not ended/,
  );
  expect(stranger.code).toBeUndefined();
});

const DAEMON = `
  const [role, hosts] = process.argv.slice(2);
  const logIn = () => connect(hosts, { sasl: { username: "app", password: "example" }, reconnectDelayMax: 100 });
  let zk = await logIn();
  if (role === "check") process.exit((await zk.getChildren("/")).sort().join() === "client1,client2,zookeeper" ? 0 : 4);
  process.on("SIGTERM", () => sleep(200).then(() => { fs.writeFileSync(client, hosts); process.exit(); }));
  for (;;) {
    await zk.create("/" + client, null, { mode: "ephemeral" }).catch(async ({ message }) => {
      if (role === "correct" && message.includes("SESSIONEXPIRED")) zk = await logIn();
    });
    await sleep(100);
  }`;

test.concurrent.for(
  sample([
    { role: "correct", code: 0 },
    { role: "naive", code: 1 },
  ]),
)("chaos: a $role SASL service runs for --duration, then --check judges it", async ({ role, code }, t) => {
  const node = (as: string) => `"${process.execPath}" client.mjs ${as} @ZOOKEEPER_HOSTS@`;
  const services = ["--duration", "1", "--with", `${node("correct")}; true`, "--check", node("check")];
  const sasl = ["--set", `java.security.auth.login.config=${JAAS}`, "--set", "sessionRequireClientSASLAuth=true"];
  const words = ["--session-timeout", "3000", ...services, ...sasl, ...CLIENT, role, "@ZOOKEEPER_HOSTS@"];
  const expire = {
    when: { says: "create /client1", to: "client1", nth: 1 },
    fault: { kind: "expire", host: "client1" },
  };
  // Time under a fault does not count, so a slow login cannot use up the duration.
  const slow = { when: { at: 0 }, fault: { kind: "slow", from: "servers", to: "client1", by: 1, lasts: 5000 } };
  const run = invoke(t, words, DAEMON, [slow, expire]);
  const output = await run.ends(code);
  expect(output).toMatch(
    code === 0 ? /1 run passed. Faults struck: 1 latency, 1 expire/ : /check failed: check exited with code 4/,
  );
  // The service under the wrapper shell was given time to shut down.
  if (code === 0) expect(run.read("client2")).toMatch(/^127\.0\.0\.1:\d+$/);
});

fullTest.concurrent(
  "chaos: a --with service that exits non-zero on SIGTERM fails the run; clients that end early get a warning",
  async (t) => {
    const script = `if (client === "client2") {
    process.on("SIGTERM", () => process.exit(3));
    fs.writeFileSync("ready", "");
    await sleep(100_000);
  }
  while (!fs.existsSync("ready")) await sleep(20);
  ${CONNECT}`;
    const words = ["--duration", "3", "--with", `"${process.execPath}" client.mjs; true`, ...CLIENT];
    expect(await invoke(t, words, script, []).ends(1)).toMatch(
      /every copy exited before[^]*client2 exited with code 3 after SIGTERM/,
    );
  },
);

fullTest.concurrent("chaos: a command may delete --out; its open session ends before --check", async (t) => {
  const script = `
    if (client === "check") process.exit((await zk.exists("/lock")) ? 4 : 0);
    fs.rmSync("out", { recursive: true });
    await zk.create("/lock", null, { mode: "ephemeral" })`;
  const run = start(t, ["--session-timeout", "8000", "--check", `"${process.execPath}" client.mjs`, ...CLIENT], script);
  await run.ends(0);
  expect(JSON.parse(run.read("out", "report.json"))).toMatchObject({ finished: true, passed: 1 });
});

fullTest.concurrent("chaos: a service that ignores SIGTERM counts as hung; a busy port is an error", async (t) => {
  const port = await freePort();
  const words = ["--port", `${port}`, "--duration", "1", "--timeout", "6", ...CLIENT];
  const script = `process.on("SIGTERM", () => {}); await connect("127.0.0.1:${port}"); await sleep(100_000)`;
  const holder = createServer().listen(port, "127.0.0.1");
  const refusal = await invoke(t, words, script, [])
    .ends(2)
    .finally(() => holder.close());
  expect(refusal).toContain(`port ${port} is in use`);
  expect(await invoke(t, words, script, []).ends(1)).toContain("client1 did not exit on SIGTERM within 6 s");
});

test.concurrent.for<[string[], string | RegExp]>(
  sample(
    [
      [[], "missing command"],
      [["--", "./absent"], "cannot run ./absent: command not found"],
      [["--", "./s.json"], "not an executable file"],
      [["--", "echo hello"], "no shell is used"],
      [["--schedule", "absent.json", "--", "true"], "schedule absent.json: no such file"],
      [["--set", "enforceQuotas=true", "--", "true"], "--set enforceQuotas: unknown key; did you mean enforceQuota?"],
      [["--port", "65535", "--with", "true", "--", "true"], "2 ports are needed"],
      [["--", "true"], "client1 never connected."],
      [["--", "sh", "-c", "echo no module; exit 3"], /never connected \(client1 exited with code 3\).*\n.*no module/],
    ],
    4,
  ),
)("chaos: the arguments %j give exit code 2 and the reason", async ([words, complaint], t) => {
  expect(await start(t, words).ends(2)).toMatch(complaint);
});

fullTest.concurrent("two chaos commands run at once; each client gets own ports and exact arguments", async (t) => {
  const words = ["a b", "$HOME", "*", "; false", "", "--seed", "--"];
  const script = `await zk.create("/" + client); fs.writeFileSync(client, JSON.stringify([ZOOKEEPER_HOSTS, process.argv.slice(2)]))`;
  const both = [1, 2].map(() => start(t, ["--clients", "2", "--servers", "3", ...CLIENT, ...words], script));
  for (const one of both) await one.ends(0);
  const seen = both.flatMap(({ read }) => [JSON.parse(read("client1")), JSON.parse(read("client2"))]);
  expect(new Set(seen.flatMap(([hosts]) => hosts.split(","))).size).toBe(12);
  for (const [, given] of seen) expect(given).toEqual(words);
});

test.concurrent("chaos: a failing fault schedule is saved, shrunk and run again", async (t) => {
  const slow = { when: { at: 0 }, fault: { kind: "slow", from: "servers", to: "client1", by: 5, lasts: 100 } };
  const run = start(
    t,
    ["--shrink-seconds", "90", "--repeat", "1", ...CLIENT],
    `console.log("</script><b>"); await zk.create("/a")`,
    [slow, LOST_REPLY],
  );
  expect(await run.ends(1)).toMatch(/not deterministic[^]*struck: 1 latency, 1 lost-reply[^]*in 1 of 1 run/);
  expect(JSON.parse(run.saved("original.json")).faults).toEqual([slow, LOST_REPLY]);
  expect(JSON.parse(run.saved("schedule.json")).faults).toEqual([LOST_REPLY]);
  expect(run.saved("timeline.txt")).toMatch(/creates \/a[^]*commits[^]*are reset/);
  expect(run.saved("client1.log")).toContain("CONNECTIONLOSS");
  expect(run.saved("run.html")).toMatch(/^<!doctype html/i);
  expect(run.saved("run.html")).not.toContain("</script><b>");
});

const SLOW = { when: { at: 0 }, fault: { kind: "slow", from: "servers", to: "client1", by: 1, lasts: 100 } };

test.concurrent("chaos: a written schedule does not pass if one of its faults never struck", async (t) => {
  const run = start(t, CLIENT, `await zk.exists("/"); await sleep(100)`, [SLOW, LOST_REPLY]);
  expect(await run.ends(2)).toMatch(/never struck: as client1's 1st write[^]*no verdict: 1 fault .*faults\.1 /);
  expect(run.read("out", "junit.xml")).toMatch(/errors="1"[^]*faults\.1 /);
});

test.concurrent.for([
  { faults: [SLOW, LOST_REPLY], code: 0 },
  { faults: [LOST_REPLY], code: 2 },
])("chaos: a saved schedule needs one fault that struck (exit code $code)", async ({ faults, code }, t) => {
  const file = path.join(directory, `saved-${code}.json`);
  writeFileSync(file, formatSchedule({ ...DEFAULTS, faults }));
  const output = await start(t, ["--schedule", file, ...CLIENT], `await zk.exists("/"); await sleep(100)`).ends(code);
  expect(output.includes("no fault struck")).toBe(code === 2);
});

test.concurrent("chaos: a short campaign goes on if the command has ended before its fault", async (t) => {
  const script = `${CONNECT} if (process.env.VIVARIUM_RUN_SEED !== "1") await zk.create("/a").catch(() => {})`;
  const output = await invoke(t, ["--faults", "lost-reply", "--runs", "1", ...CLIENT], script).ends(0);
  expect(output).toMatch(/seed 1 passed .*struck: none\nseed 3 passed[^]*2 runs passed. Faults struck: 1 lost-reply/);
});

fullTest.concurrent("chaos: a campaign does not pass if none of its faults struck", async (t) => {
  const run = invoke(t, ["--faults", "container-removal", "--runs", "1", ...CLIENT], CONNECT);
  expect(await run.ends(2)).toContain("no fault struck");
});

const PAUSE = `await api("/strike", { kind: "pause", host: client, lasts: "forever" })`;

test.concurrent("chaos: a command that hangs fails the run", async (t) => {
  const output = await start(t, ["--timeout", "6", ...CLIENT], PAUSE).ends(1);
  expect(output).toMatch(/client1 did not finish within 6 s\n.*client1 is still paused/);
});

test.concurrent("chaos: a killed client leaves its critical sections and is restarted", async (t) => {
  const crash = { when: { process: "any", nth: 1, logs: "enters" }, fault: { kind: "crash", host: "holder", down: 0 } };
  const run = start(t, CLIENT, `await api("/enter", { client, section: "s" })`, [crash]);
  expect(await run.ends(0)).toMatch(/1 crash[^]*entered 2 times/);
});

test.concurrent.for([...fullOnly({ grace: "60000", stays: 0, code: 0 }), { grace: "50", stays: 60_000, code: 1 }])(
  "chaos: a resumed lock holder fails only if $stays ms exceeds --grace $grace",
  async ({ grace, stays, code }, t) => {
    const script = `
    if (client === "client2") while ((await api("/state")).struck.length === 0) await sleep(20);
    if ((await api("/enter", { client, section: "s" })).error) process.exit(3);
    if (client === "client1") ${PAUSE}; else await api("/heal", {});
    await sleep(${stays})`;
    const output = await start(t, ["--clients", "2", "--grace", grace, ...CLIENT], script).ends(code);
    expect(output.includes('are both in "s"')).toBe(code === 1);
  },
);

fullTest.concurrent("chaos: Ctrl-C during shrinking keeps the saved failure", async (t) => {
  const run = start(
    t,
    ["--shrink-seconds", "90", ...CLIENT],
    `await zk.create("/a"); fs.writeFileSync("waiting", ""); ${PAUSE}`,
    [LOST_REPLY],
  );
  await run.wrote("waiting");
  run.chaos.child.kill("SIGINT");
  await run.ends(130);
  expect(JSON.parse(run.read("out", "report.json"))).toMatchObject({
    error: "interrupted by SIGINT",
    failures: [{ seed: 1 }],
  });
  expect(JSON.parse(run.saved("schedule.json")).faults).toEqual([LOST_REPLY]);
});

test.concurrent("killing chaos with SIGKILL also ends the commands and servers it started", async (t) => {
  const run = start(t, CLIENT, `await sleep(1000); fs.writeFileSync("waiting", ""); await sleep(100_000)`);
  await run.wrote("waiting");
  expect(run.read("pids").match(/\d+/g)!.filter(isRunning)).toHaveLength(3);
  await run.chaos.stop("SIGKILL");
  await run.allGone();
});
