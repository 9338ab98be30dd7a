/** What `chaos --apache` refuses. test/interop/chaos.interop.ts runs Apache's servers. */
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { run } from "../../interop/support/processes.ts";
import { directoryForFile } from "../../support/file-directory.ts";
import { COMMAND } from "../../support/project.ts";

const cwd = directoryForFile("vivarium-chaos-apache-");

test.each([
  ["--apache", "nowhere", "VIVARIUM_APACHE has to name the directory of an unpacked release"],
  ["--schedule saved.json", "release", "Apache's servers need java"],
  ["--apache --session-timeout 1999", "release", "--session-timeout of 2000 ms or more"],
  ["--target vivarium --faults stranded-follower", "release", "needs Apache's guarantees"],
  ["--target vivarium --apache", "release", "give only one"],
  ["--servers 1 --faults lagging-reader", "release", "2 servers or more"],
  ["--apache --servers 2 --faults stranded-follower", "release", "3 servers or more"],
])("chaos %s with Apache in %s and no Java is refused: %s", async (options, release, reason) => {
  mkdirSync(path.join(cwd, "release", "lib"), { recursive: true });
  writeFileSync(path.join(cwd, "saved.json"), '{ "apache": true, "faults": [] }');
  const words = [COMMAND, "chaos", ...options.split(" "), "--", "true"];
  const ended = await run(process.execPath, words, { cwd, env: { PATH: cwd, VIVARIUM_APACHE: release } });
  expect(ended).toEqual({ code: 2, output: expect.stringContaining(reason) });
});
