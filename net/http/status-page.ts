/** The status page and the read-only command that feeds it. Neither is in Apache, and neither has node names or data. */
import { readFile } from "node:fs/promises";
import { needsBuild } from "../../core/base/manual.ts";
import { counterOf, epochOf, formatZxid } from "../../core/base/zxid.ts";
import { monitorValues } from "../../core/server/monitoring/metrics.ts";
import type { AdminSettings } from "../config/monitoring-keys.ts";
import { monotonicNow } from "../host/host.ts";
import { IS_SOURCE, packageFile } from "../system/package-files.ts";
import type { Call, Command, Fields } from "./command.ts";
import { always } from "./command.ts";
import { namesNode } from "./paths.ts";

/** Built from viewer/page/status.tsx. */
const PAGE = "dist/viewer/assets/status.html";
const NO_PAGE =
  "This server runs from a bundle, without the status page. Install the package vivarium beside the bundle.\n";

export async function statusPage(settings: AdminSettings): Promise<string> {
  const file = packageFile(PAGE);
  if (file === undefined) return IS_SOURCE ? `${needsBuild("The status page")}.\n` : NO_PAGE;
  return (await readFile(file, "utf8"))
    .replace("STATUS_URL", () => encodeURI(`${settings.commandUrl}/status`))
    // A policy cannot name an IPv6 address. The page still links such a member.
    .replace("MEMBER_ORIGINS", () =>
      memberOrigins(settings)
        .filter((origin) => !origin.includes("["))
        .join(" "),
    );
}

/** The origins of the members' pages, which may read each other's `status`. */
export function memberOrigins({ memberPages }: AdminSettings): string[] {
  return Array.from(memberPages.values(), (page) => new URL(page).origin);
}

export const STATUS_COMMAND: Command = always("status", (call) => {
  const { config, state, mode, role, view, waiting } = call;
  const metrics = state === undefined ? [] : [...monitorValues(call, monotonicNow())];
  return {
    server_id: config.serverId,
    server_state: state === undefined ? "not serving" : mode,
    version: config.description.version,
    last_zxid: state && formatZxid(state.tree.shownZxid),
    waiting: waiting && { ...waiting },
    leader_id: state && role?.leader,
    members: Array.from(view?.current.members.values() ?? [], ({ id, quorumAddresses }) => ({
      id,
      address: quorumAddresses.join(", "),
      voting: view!.current.isVoter(id),
      page: call.instance.config.admin?.memberPages.get(id),
      ...replicationOf(id, call),
    })),
    metrics: new Map(metrics.filter(([key, value]) => typeof value === "number" && !namesNode(key))),
  };
});

/** `lag` counts this epoch's committed transactions that a follower has not acknowledged. Observers acknowledge none. */
function replicationOf(id: number, { config, state, mode, role }: Call): Fields {
  if (state === undefined) return {};
  if (id === config.serverId) return { state: "serving" };
  if (mode !== "leader") return {};
  const learner = role?.learners.find((one) => one.id === id);
  if (learner?.synced !== true) return { state: learner === undefined ? "disconnected" : "syncing" };
  const last = state.tree.shownZxid;
  const lag =
    epochOf(learner.acknowledged) === epochOf(last) ? Math.max(0, last - learner.acknowledged) : counterOf(last);
  return { state: "connected", lag: learner.observer ? undefined : lag };
}
