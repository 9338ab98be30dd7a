/** In a process of its own, because a worker keeps descriptors of earlier test files for long. */
import fs from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { runNode } from "../../support/launch.ts";
import { ROOT } from "../../support/project.ts";

const SCRIPT = `
  import { once } from "node:events";
  import fs from "node:fs";
  import { Worker } from "node:worker_threads";
  import { simulate } from "vivarium/testing";
  const [folder, tests, hasReader] = JSON.parse(process.argv[1]);
  if (hasReader) {
    const reads = 'for (const fs = require("fs"); ; fs.closeSync(fs.openSync("package.json")));';
    await once(new Worker(reads, { eval: true, execArgv: [] }), "online");
  }
  for (let i = 0; i < tests; i++) {
    let descriptor;
    const main = () => {
      const own = descriptor === undefined ? undefined : fs.openSync(folder + "/orders" + i, "w");
      fs.writeSync((descriptor ??= fs.openSync(folder + "/log" + i, "a")), "line\\n");
      if (own !== undefined) fs.writeSync(own, "order\\n");
    };
    await simulate({ faults: [], servers: 1, runs: 3 }, (world) => void world.process("ann", main));
  }
  process.exit();`;

test.each([
  ["alone", 1, false],
  ["beside a thread that opens and closes files", 30, true],
])(
  "a shared logger that opened its file in an earlier run writes to that file, and to no other: %s",
  (_, tests, hasReader) => {
    const folder = fs.mkdtempSync(path.join(tmpdir(), "vivarium-descriptors-"));
    onTestFinished(() => fs.rmSync(folder, { recursive: true }));
    const words = ["--input-type=module", "-e", SCRIPT, JSON.stringify([folder, tests, hasReader])];
    const { status, stderr } = runNode(words, { cwd: ROOT, timeout: 100_000 });
    // The kit's warnings go there too.
    expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
    for (let i = 0; i < tests; i++) {
      const texts = ["log", "orders"].map((name) => fs.readFileSync(path.join(folder, name + i), "utf8"));
      expect(texts).toEqual(["line\n".repeat(3), "order\n"]);
    }
  },
);
