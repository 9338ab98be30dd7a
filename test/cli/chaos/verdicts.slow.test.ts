/** What `vivarium chaos` finds, whom it blames, and which evidence it keeps. */
import path from "node:path";
import { expect, test } from "vitest";
import { CLIENT, CONNECT, invoke } from "./invoke.ts";
import { fullTest } from "../../support/size.ts";

const ONCE = ["--shrink-seconds", "0", "--repeat", "0"];
const RETRY = `const retry = (call) => call().catch((error) => {
  if (error.code !== "CONNECTIONLOSS") throw error;
  return sleep(20).then(() => retry(call));
});`;
const QUEUE = `
  await retry(() => zk.create("/job-", "", { mode: "persistent_sequential" }));
  if ((await retry(() => zk.getChildren("/"))).length > 2) console.log("queued twice", process.exitCode = 1);`;
const flags = (text: string) => [...text.split(" "), ...ONCE, ...CLIENT];

const STALL = `
  const { servers, leader } = await api("/state");
  process.kill(servers.find(({ name }) => name === leader).pid, "SIGSTOP");
  await zk.create("/a").catch(() => {});
  console.log("the write has ended");
  await sleep(1000);
  process.exit(1);`;

test.concurrent("chaos: a run that fails after an election without a fault is repeated, and kept", async (t) => {
  const script = `${CONNECT} if (!fs.existsSync("stalled")) { fs.writeFileSync("stalled", ""); ${STALL} }`;
  // With Apache's syncLimit, the command would end before the election.
  const run = invoke(
    t,
    flags("--target vivarium --servers 3 --session-timeout 4000 --faults latency --runs 1"),
    script,
  );
  const [, directory] = /Warning: .*was repeated.*attempt is in (\S+)\./.exec(await run.ends(0))!;
  expect(run.read(directory, "client1.log")).toContain("the write has ended");
  const [{ incidents }] = JSON.parse(run.read("out", "report.json")).accounts;
  expect(incidents).toContainEqual(expect.objectContaining({ kind: "election", cause: null }));
});

fullTest.concurrent("chaos: a server that stalls in every attempt gives an error, and no failure", async (t) => {
  const run = invoke(t, flags("--session-timeout 2000"), CONNECT + STALL);
  expect(await run.ends(2)).toMatch(/may be too busy.*--session-timeout/);
  expect(JSON.parse(run.read("out", "report.json"))).toMatchObject({ finished: false, failures: [] });
});

fullTest.concurrent("chaos: a command that starves its session is blamed", async (t) => {
  const script = `${CONNECT} Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 7000); process.exit(1)`;
  const output = await invoke(t, flags("--session-timeout 4000"), script).ends(1);
  expect(output).toMatch(/client1 expired, because that client had stopped sending[^]*broken by itself/);
});

fullTest.concurrent("chaos: a pass warns of a short section, and its remedy finds the second holder", async (t) => {
  const holder = (ms) => `
    fs.writeFileSync(process.env.VIVARIUM_RUN_DIR + "/" + client, "");
    while (fs.readdirSync(process.env.VIVARIUM_RUN_DIR).length < 2) await sleep(10);
    ${CONNECT}
    while (!(await zk.create("/lock", "", { mode: "ephemeral" }).catch(() => {}))) await sleep(100);
    await api("/enter", { client, section: "report" });
    await sleep(${ms});
    await api("/leave", { client, section: "report" });
    await zk.close()`;
  const expire = { when: { process: "any", nth: 1, logs: "enters" }, fault: { kind: "expire", host: "holder" } };
  const common = "--clients 2 --session-timeout 4000";
  const output = await invoke(t, flags(`${common} --faults expire --runs 1`), holder(200)).ends(0);
  expect(output).toMatch(/Note: .*--faults crash.\nNote: .*--faults down-at-start.\n$/);
  const [, ms] = /Warning: no holder of "report" outlived its session.* work for (\d+) ms/.exec(output)!;
  expect(await invoke(t, flags(common), holder(ms), [expire]).ends(1)).toContain('are both in "report"');
});

test.concurrent("chaos: a fault strikes the copy that leads, although another one led the first run", async (t) => {
  const script = `${CONNECT} ${RETRY}
    if (client === (process.env.VIVARIUM_RUN_SEED === "3" ? "client1" : "client2")) { ${QUEUE} }`;
  const output = await invoke(t, flags("--clients 2 --faults lost-reply --runs 2"), script).ends(1);
  expect(output).toMatch(/client2 exited[^]*queued twice[^]*to any copy/);
});

fullTest.concurrent("chaos: the first long fault strikes a client while it waits on a watch", async (t) => {
  const script = `${CONNECT}
    for (const name of "abcdefgh") await zk.create("/" + name);
    await zk.exists("/go", { watch() {} });
    await sleep(2000);
    await zk.exists("/go").catch(() => process.exit(7))`;
  const output = await invoke(t, flags("--faults expire --runs 1 --session-timeout 4000"), script).ends(1);
  expect(output).toMatch(/code 7[^]*"exists \/go:" to client1, and 100 ms more/);
});

fullTest.concurrent("chaos: crash restarts a command while its old session still owns a node", async (t) => {
  const script = `${CONNECT} await zk.create("/member", "", { mode: "ephemeral" })`;
  expect(await invoke(t, flags("--faults crash --runs 1"), script).ends(1)).toMatch(/1 crash[^]*NODEEXISTS/);
});

fullTest.concurrent("chaos: down-at-start keeps a command from its first session, and ends that note", async (t) => {
  const script = `while (!(await session().catch(() => {})));`;
  const run = invoke(t, flags("--target vivarium --faults down-at-start --runs 1 --session-timeout 2000"), script);
  expect(await run.ends(0)).toContain("Faults struck: 1 down-at-start.");
  expect(JSON.parse(run.read("out", "report.json")).notes).toEqual([expect.stringContaining("--faults crash")]);
});

/** A session on the leader writes, and one on a follower then reads. The lag is a second. */
const readAtFollower = (beforeRead) => `
  const { servers, leader } = await api("/state");
  const at = (isLeader) => connect(ZOOKEEPER_HOSTS.split(",")[servers.findIndex(({ name }) => (name === leader) === isLeader)]);
  const [writer, reader] = [await at(true), await at(false)];
  await writer.create("/job");
  await sleep(300);
  ${beforeRead}
  if (!(await reader.exists("/job"))) console.log("a stale read", process.exitCode = 1);`;

test.concurrent("chaos: lagging-reader finds a stale read, whose fix passes the saved schedule", async (t) => {
  const stale = invoke(t, flags("--servers 3 --faults lagging-reader --runs 3"), readAtFollower(""));
  expect(await stale.ends(1)).toMatch(/FAILED.*1 lagging-reader[^]*a stale read/);
  const [{ directory }] = JSON.parse(stale.read("out", "report.json")).failures;
  const { faults } = JSON.parse(stale.read("out", path.basename(directory), "schedule.json"));
  const output = await invoke(t, flags("--servers 3 --runs 1"), readAtFollower('await reader.sync("/");'), faults).ends(
    0,
  );
  expect(output).toContain("Faults struck: 1 lagging-reader.");
  expect(output).not.toContain("--faults lagging-reader");
});

test.concurrent("chaos: by default, the first lag finds a stale read, whichever server the sessions dial", async (t) => {
  const script = `
    const [writer, reader] = [await connect(ZOOKEEPER_HOSTS.split(",")[0]), await connect(ZOOKEEPER_HOSTS.split(",")[0])];
    await writer.create("/job");
    if (!(await reader.exists("/job"))) console.log("a stale read", process.exitCode = 1);`;
  const output = await invoke(t, flags("--servers 3 --seed 4 --runs 1"), script).ends(1);
  expect(output).toMatch(/FAILED.*1 lagging-reader[^]*a stale read/);
});

test.concurrent("chaos: a pass in which clients used different servers names lagging-reader as untested", async (t) => {
  const run = invoke(t, flags("--servers 3 --faults none --runs 1"), readAtFollower('await reader.sync("/");'));
  expect(await run.ends(0)).toMatch(/Note: clients used different servers.*--faults lagging-reader/);
});

fullTest.concurrent("chaos: the first failure is kept and shown when shrinking moves to another bug", async (t) => {
  const script = `${CONNECT} ${RETRY} ${QUEUE}
    await zk.setData("/", "done").catch(() => console.log("no retry", process.exitCode = 1))`;
  const fault = { kind: "cut", from: "client1", to: "servers", how: "reset" };
  const faults = ["create", "setData"].map((says) => ({ when: { says, to: "client1", nth: 1 }, fault }));
  const run = invoke(t, ["--shrink-seconds", "1", ...CLIENT], script, faults);
  expect(await run.ends(1)).toMatch(/queued twice[^]*After shrinking.*\n.*no retry/);
  for (const text of [run.saved("first/client1.log"), run.saved("first/timeline.txt"), run.read("out", "junit.xml")])
    expect(text).toContain("queued twice");
  expect(run.saved("client1.log")).not.toContain("queued twice");
});

fullTest.concurrent("chaos: a shortened log keeps its end, says so, and names its file", async (t) => {
  const script = `${CONNECT}
    const steps = Array.from({ length: 5000 }, (_, i) => "step " + i + " ".repeat(1000) + "\\n").join("");
    await new Promise((done) => process.stdout.write(steps + "job 2 was lost\\n" + "dropped\\n".repeat(25), done));
    process.exit(1)`;
  const run = invoke(t, CLIENT, script, []);
  expect(await run.ends(1)).toMatch(/left out: see \S+client1.log[^]*job 2 was lost\n.*dropped \(25 times\)/);
  expect(run.saved("timeline.txt")).toMatch(/left out: see client1.log[^]*job 2 was lost/);
  expect(run.saved("client1.log")).toMatch(/^\(Earlier output is left out/);
});
