import { execFileSync } from "node:child_process";
import os from "node:os";
import { expect, test } from "vitest";
import { memoryGauge, memoryLimitGauge } from "../../../net/system/memory.ts";
import { moduleUrl } from "../../support/project.ts";

const LIMIT = 2 ** 28;
const gaugeWith = (groups: string, files: Record<string, string | number>) =>
  memoryGauge((file) =>
    file === "/proc/self/cgroup" ? groups : `${files[file.replace("/sys/fs/cgroup/", "")] ?? ""}\n`,
  )();

test.each([
  ["a container", "0::/\n", { "memory.max": LIMIT }],
  ["a service's slice", "0::/a/b\n", { "a/b/memory.max": "max", "a/memory.max": LIMIT }],
  ["MemoryHigh", "0::/a\n", { "a/memory.max": 2 * LIMIT, "a/memory.high": LIMIT }],
  ["a container of cgroup v1", "4:memory:/docker/1\n0::/\n", { "memory/memory.limit_in_bytes": LIMIT }],
])("memory is measured against the limit of %s", (_, groups, files) => {
  expect(gaugeWith(groups, files)).toMatchObject({ limit: LIMIT, limitedBy: "the container or cgroup" });
});

test.each([
  ["", {}],
  ["0::/\n", { "memory.max": "max" }],
  ["4:memory:/\n", { "memory/memory.limit_in_bytes": "9223372036854771712" }],
])("without a limit, memory is measured against the machine's (%#)", (groups, files) => {
  expect(gaugeWith(groups, files)!.limit).toBe(os.totalmem());
});

test("the limit for the tree is the lowest one, and a ulimit loses the address space that Node has reserved", () => {
  const limitWith = (ulimit) =>
    memoryLimitGauge(
      (file) =>
        ({
          "/proc/self/cgroup": "0::/\n",
          "/sys/fs/cgroup/memory.max": `${LIMIT}\n`,
          "/proc/self/limits": `Max address space  ${ulimit}  unlimited  bytes\n`,
          "/proc/self/status": "VmSize:\t 1049600 kB\nVmRSS:\t 1024 kB\n",
        })[file] ?? "",
    )();
  expect([limitWith("unlimited"), limitWith(2 ** 30 + LIMIT / 2)]).toEqual([LIMIT, LIMIT / 2]);
});

test.each([
  ["--max-old-space-size=40", []],
  ["--max-old-space-size=500", ["--max_old_space_size=40"]],
])("a small heap passes the warning's threshold before V8 aborts (%s %j)", (NODE_OPTIONS, flags) => {
  // A server's requests cause minor collections. Without any, the young generation alone can outgrow so small a limit.
  const program = `
    import { heapUse } from "${moduleUrl("net/system/memory")}";
    const kept = [];
    while (heapUse().used <= 0.6 * heapUse().limit) {
      kept.push(new Array(10_000).fill(0));
      if (kept.length % 10 === 0) gc({ type: "minor" });
    }
    process.stdout.write(String(heapUse().limit));`;
  const env = { ...process.env, NODE_OPTIONS };
  const limit = execFileSync(process.execPath, [...flags, "--expose-gc", "--input-type=module", "-e", program], {
    env,
  });
  expect(Number(limit)).toBe(40 * 2 ** 20);
});
