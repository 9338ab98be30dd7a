/** The partitioner under `vivarium chaos`, on Vivarium's servers and on Apache's. */
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { COMMAND, ROOT } from "../support/project.ts";
import { sized } from "../support/size.ts";
import { removeDirectory, run, temporaryDirectory } from "./support/processes.ts";
import { apacheRelease } from "./support/servers.ts";

const timeout = 900_000;
const directory = temporaryDirectory("chaos-partitioner");
afterAll(() => removeDirectory(directory));

const FAULTS = "lost-reply,latency,expire,partition,pause,outage,leader-kill,container-removal,crash,stranded-follower";

test.each([
  ["Vivarium", []],
  ["Apache", ["--apache"]],
])("three members keep each item exclusive, and end with even shares, on %s", { timeout }, async (name, options) => {
  const member = [process.execPath, path.join(ROOT, "test/interop/clients/partitioner.mjs")];
  const check = `${member.map((word) => `"${word}"`).join(" ")} check`;
  const words = `--runs ${sized(1, 20)} --faults ${FAULTS} --clients 3 --duration 6 --shrink-seconds 0 --repeat 0`;
  const args = [
    ...words.split(" "),
    "--out",
    path.join(directory, name),
    "--check",
    check,
    ...options,
    "--",
    ...member,
  ];
  const env = { VIVARIUM_APACHE: apacheRelease() };
  const { code, output } = await run(process.execPath, [COMMAND, "chaos", ...args], { env, timeout });
  expect(code, output).toBe(0);
});
