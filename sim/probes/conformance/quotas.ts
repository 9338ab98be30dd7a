/** Tests a quota on an existing subtree: its usage, limits, metrics and warnings. */
import { Code } from "../../../core/protocol/codes.ts";
import { expectEqual } from "../expect.ts";
import type { Testbed } from "./testbed.ts";

const QUOTA = "/zookeeper/quota/q";

export const QUOTA_PARTS: readonly ((bed: Testbed) => void)[] = [true, false].flatMap((isHard) =>
  [true, false].map((enforceQuota) => (bed: Testbed) => probeQuota(bed, isHard, enforceQuota)),
);

export function probeQuota(bed: Testbed, isHard: boolean, enforceQuota: boolean): void {
  let client = bed.session();
  const limits = isHard ? "count=-1,bytes=-1=;byteHardLimit=20;countHardLimit=3" : "count=3,bytes=20";
  const create = (path: string, data: string | number, code?: number): unknown =>
    client.call({ op: "create", path, data }, code);
  const expectUsage = (count: number, bytes: number): void => {
    const usage = client.call({ op: "getData", path: `${QUOTA}/zookeeper_stats` }).string();
    expectEqual("the quota's usage", usage, `count=${count},bytes=${bytes}`);
  };
  for (const path of ["/q", "/q/a", "/qq", QUOTA]) create(path, 4);
  create(`${QUOTA}/zookeeper_limits`, limits);
  create(`${QUOTA}/zookeeper_stats`, "");
  expectUsage(2, 8);
  // The second start loads the quota from the snapshot that the first one takes.
  for (let i = bed.prng.below(2); i < 2; i++) bed.restart({ enforceQuota });
  bed.server = bed.leader;
  client = bed.session();
  create("/qq/outside", 50);
  create("/q/a/b", 7);
  client.call({ op: "setData", path: "/q/a", data: 9 });
  expectUsage(3, 20);
  bed.expectWarning("Quota exceeded", false);
  const rejects = isHard && enforceQuota;
  const code = rejects ? Code.QUOTAEXCEEDED : Code.OK;
  create("/q/c", 0, code);
  create("/q/d", 0, code);
  client.call({ op: "setData", path: "/q/a", data: 10 }, code);
  const kind = isHard ? "hard" : "soft";
  bed.expectWarning(`Quota exceeded: /q [current count=4, ${kind}CountLimit=3]`);
  bed.expectWarning(`Quota exceeded: /q [current bytes=21, ${kind}ByteLimit=20]`, enforceQuota);
  bed.expectWarning("current count=5", false);
  client.call({ op: "delete", path: "/q/a/b" });
  const [count, bytes] = rejects ? [2, 13] : [4, 14];
  bed.expectMetrics({
    q_quota_count_limit_per_namespace: 3,
    q_quota_bytes_limit_per_namespace: 20,
    q_quota_count_usage_per_namespace: count,
    q_quota_bytes_usage_per_namespace: bytes,
    [`q_quota_exceeded_${rejects ? "error" : "warning"}_per_namespace`]: 2 + Number(enforceQuota),
  });
  client.call({ op: "delete", path: `${QUOTA}/zookeeper_limits` });
  create("/q/unlimited", 50);
  expectUsage(count, bytes);
}
