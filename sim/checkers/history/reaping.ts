/** Checks that servers remove empty containers and expired TTL nodes in time (Java: ContainerManager). */
import type { Millis } from "../../../core/actor.ts";
import type { ServerConfig } from "../../../core/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { CONTAINER_OWNER } from "../../../core/tree/owner.ts";
import type { Micros } from "../../base/time.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import type { ModelNode, TreeModel } from "../../model/tree-model.ts";
import type { ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

const COMMITTED_WITHIN: Millis = 500;

export interface EndOfRun {
  readonly removed: number;
  readonly committed: ReadonlyMap<number, Micros>;
  /** When the last leader began to lead. */
  readonly since: Micros;
  readonly now: Micros;
  /** The earliest of the servers' wall clocks; -Infinity if one was stepped, which makes ages meaningless. */
  readonly wall: Millis;
  readonly slowness?: Millis;
}

export function checkReaping(
  model: TreeModel,
  end: EndOfRun,
  config: Partial<ServerConfig>,
  report: ReportViolation,
): void {
  const { removed, committed, since, now, wall, slowness = 0 } = end;
  const { containerCheckInterval, containerMaxPerMinute, containerMaxNeverUsedInterval } = {
    ...DEFAULT_SERVER_CONFIG,
    ...config,
  };
  if (containerCheckInterval === 0) {
    if (removed > 0)
      report("data model", finding`servers removed ${removed} nodes although container checks are disabled`);
    return;
  }
  const expiredFor = ({ owner, cversion, mtime }: ModelNode): Millis => {
    if (owner !== CONTAINER_OWNER) return wall - mtime - Number(BigInt.asUintN(40, owner));
    return cversion > 0 ? Infinity : wall - mtime - (containerMaxNeverUsedInterval || Infinity);
  };
  const due = [...model.nodes].filter(
    ([, node]) => node.owner !== 0n && !model.isEphemeral(node) && node.children.size === 0 && expiredFor(node) > 0,
  );
  // Removals are rate-limited, and all earlier ones may have been queued ahead of these (limit: reaping).
  const takes =
    2 * containerCheckInterval +
    ((removed + due.length) * 60_000) / containerMaxPerMinute +
    COMMITTED_WITHIN +
    2 * slowness;
  for (const [path, node] of due) {
    const emptyFor = Math.floor((now - Math.max(since, committed.get(node.pzxid) ?? now)) / MICROS_PER_MILLI);
    if (Math.min(emptyFor, expiredFor(node)) <= takes) continue;
    const kind = node.owner === CONTAINER_OWNER ? "container" : "expired TTL node";
    report("data model", finding`${kind} ${{ path }} has been empty for ${emptyFor} ms and was not removed`);
  }
}
