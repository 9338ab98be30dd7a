/** Whose guarantees the servers of `vivarium chaos` give, and what a failure's report says of that. */
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "vitest";
import { run } from "../../interop/support/processes.ts";
import { COMMAND } from "../../support/project.ts";
import { fullTest } from "../../support/size.ts";
import { CLIENT, CONNECT, invoke } from "./invoke.ts";

/** Of Apache's behaviours, this one needs neither a fault nor timing. */
const EXCEEDS_QUOTA = `${CONNECT}
  await zk.create("/zookeeper/quota/q");
  await zk.create("/zookeeper/quota/q/zookeeper_limits", "countHardLimit=1");
  await zk.create("/zookeeper/quota/q/zookeeper_stats");
  await zk.multi(["/q", "/q/a"].map((path) => ({ type: "create", path }))).catch(() => {});
  if (await zk.exists("/q/a")) process.exitCode = 7`;
const ONCE = ["--set", "enforceQuota=true", "--faults", "none", "--runs", "1"];

test.concurrent("chaos: by default a program fails that needs Vivarium's guarantees, and the report says so", async (t) => {
  const found = invoke(t, [...ONCE, "--repeat", "3", ...CLIENT], EXCEEDS_QUOTA);
  const advice = /probably needs Apache's behaviour: .*3 of 3 runs.*none of 3.*What changes.*--target vivarium/;
  t.expect(await found.ends(1)).toMatch(advice);
  t.expect(found.read("out", "junit.xml")).toMatch(advice);
  const [{ replay, needsApache, directory }] = JSON.parse(found.read("out", "report.json")).failures;
  t.expect(needsApache.answer).toBe("probably");

  const words = ["-c", replay.replace(/npx vivarium|node \S*main\.ts/, '"$0" "$1"'), process.execPath, COMMAND];
  const replayed = () => run("/bin/sh", words, { cwd: found.file() });
  t.expect(await replayed()).toEqual({
    code: 1,
    output: t.expect.stringMatching(/code 7[^]*It is not known whether .* --target vivarium /),
  });
  // Earlier releases saved no target.
  const file = found.file(directory, "schedule.json");
  writeFileSync(file, readFileSync(file, "utf8").replace('"target": "apache",', ""));
  t.expect(await replayed()).toEqual({ code: 0, output: t.expect.stringContaining("give Vivarium's guarantees") });
});

test.concurrent("chaos: --target vivarium gives Vivarium's guarantees", async (t) => {
  await invoke(t, [...ONCE, "--target", "vivarium", ...CLIENT], EXCEEDS_QUOTA).ends(0);
});

fullTest.concurrent("chaos: a failure that recurs with Vivarium's guarantees is not blamed on Apache", async (t) => {
  const output = await invoke(t, [...ONCE, "--repeat", "1", ...CLIENT], `${CONNECT} process.exit(3)`).ends(1);
  t.expect(output).toContain("does not need Apache's behaviour");
});
