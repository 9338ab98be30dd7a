/** The AdminServer's `snapshot` and `restore` (Java: Commands). An image is an in-memory copy of the database. */
import { pipeline } from "node:stream/promises";
import { setTimeout as pause } from "node:timers/promises";
import { cite } from "../../core/base/manual.ts";
import { formatZxid } from "../../core/base/zxid.ts";
import { lacksRoomForCopy } from "../../core/pipeline/tree-bound.ts";
import type { Image } from "../../core/storage/rewrite/restore-files.ts";
import type { DataTree } from "../../core/tree/data-tree.ts";
import { decodeImage, encodeImage, takeImage } from "../backup/image.ts";
import type { AdminSettings } from "../config/monitoring-keys.ts";
import { monotonicNow } from "../host/host.ts";
import { auditCommand } from "./audit.ts";
import { authorize, authorizeDownload, authorizeReplacing, authorizeRestore } from "./authorize.ts";
import { always, CommandError, NOT_SERVING, OUTCOME_UNKNOWN } from "./command.ts";
import type { Call, Command, Fields, ServingCall } from "./command.ts";

const POLL_MS = 20;

export function backupCommands(settings: AdminSettings): Command[] {
  /** One at a time: each holds a second tree in memory. */
  let busy = false;
  let nextRestoreAt = 0;
  const guarded =
    (name: "snapshot" | "restore", run: (call: ServingCall) => Promise<Fields>) =>
    async ({ state, ...rest }: Call): Promise<Fields> => {
      // Apache answers 200, and a backup script then saves the error as its snapshot.
      if (state === undefined) throw new CommandError(503, NOT_SERVING);
      const call = { ...rest, state };
      authorize(call);
      if (!settings[name]) throw new CommandError(503, `admin.${name}.enabled is false`);
      // Refuses before the copy or the upload. ACLs can change during either, so both are checked again afterwards.
      if (name === "restore") await authorizeRestore(call);
      else if (isStreaming(call)) await authorizeDownload(call, state.tree);
      if (busy || (name === "restore" && monotonicNow() < nextRestoreAt)) {
        call.stats.count(`${name}_rate_limited_count`);
        throw new CommandError(
          429,
          busy ? "A snapshot or restore is in progress" : "The last restore was within admin.rateLimiterIntervalInMS",
        );
      }
      busy = true;
      call.instance.facts.log("info", `${name} requested`, { remote: call.request.socket.remoteAddress });
      try {
        return await run(call);
      } catch (error) {
        call.instance.monitor.status().stats.count(`${name}_error_count`);
        call.instance.facts.log("warn", `${name} failed`, { error: (error as Error).message });
        throw error instanceof CommandError ? error : new CommandError(500, (error as Error).message);
      } finally {
        busy = false;
      }
    };
  const snapshot = guarded("snapshot", (call) => {
    call.request.socket.setTimeout(0);
    return isStreaming(call) ? streamSnapshot(call, settings) : writeSnapshot(call);
  });
  const restoreOnce = guarded("restore", async (call) => {
    const fields = await restoreUpload(call, settings);
    nextRestoreAt = monotonicNow() + settings.restoreInterval;
    return fields;
  });
  return [
    { ...always("snapshot snap", snapshot), privileged: true, audited: true },
    { ...always("restore rest", restoreOnce), privileged: true, audited: true, method: "POST" },
  ];
}

function isStreaming({ query }: Call): boolean {
  return (query.get("streaming") ?? "true").toLowerCase() === "true";
}

function stillServes({ instance, state }: ServingCall): boolean {
  return !instance.host.stopped && instance.monitor.status().state === state;
}

async function streamSnapshot(call: ServingCall, { idleTimeout }: AdminSettings): Promise<Fields> {
  if (lacksRoomForCopy(call.state))
    throw new CommandError(503, `The memory has no room for a copy of the tree; follow ${cite("copyFiles")}`);
  const image = await takeImage(call.state, () => stillServes(call));
  await authorizeDownload(call, image.tree);
  // Encoded twice, so that the size is known without buffering the file.
  let size = 0;
  for await (const { length } of encodeImage(image, call.config)) size += length;
  if (call.request.socket.destroyed) throw new Error("The client closed the connection");
  call.request.socket.setTimeout(idleTimeout);
  call.response.writeHead(200, {
    "Content-Type": "application/octet-stream",
    "Content-Length": size,
    last_zxid: formatZxid(image.tree.lastProcessedZxid),
    snapshot_size: size,
  });
  await pipeline(encodeImage(image, call.config), call.response);
  return {};
}

/** An ordinary snapshot into the data directory. */
async function writeSnapshot(call: ServingCall): Promise<Fields> {
  const { stats, instance, response, mode } = call;
  if (mode === "read-only") throw new CommandError(503, "A read-only server writes no snapshots; use streaming=true");
  const failures = (): number => stats.counters.get("snapshot_error_count") ?? 0;
  const [requestedAt, failuresBefore] = [monotonicNow(), failures()];
  // A request is skipped while an earlier snapshot is being written, so it is repeated.
  while (stats.lastSnapshot === undefined || stats.lastSnapshot.startedAt < requestedAt) {
    if (!stillServes(call) || failures() > failuresBefore)
      throw new Error("The snapshot was not written; see the server's log");
    instance.takeSnapshot();
    await pause(POLL_MS);
  }
  response
    .setHeader("last_zxid", formatZxid(stats.lastSnapshot.zxid))
    .setHeader("snapshot_size", stats.lastSnapshot.size);
  return {};
}

async function restoreUpload(call: ServingCall, { restoreMaxBytes }: AdminSettings): Promise<Fields> {
  const { instance, request, response, config, view, mode } = call;
  if (mode === "read-only" || (view !== undefined && !view.current.isVoter(view.myId))) {
    throw new CommandError(
      409,
      "Restore on a voting member that has a quorum; the other members receive the data from it",
    );
  }
  const tooLarge = new CommandError(413, `The upload is larger than admin.restore.maxBytes (${restoreMaxBytes})`);
  if (Number(request.headers["content-length"]) > restoreMaxBytes) throw tooLarge;
  if (request.headers.expect !== undefined) response.writeContinue();
  async function* upload(): AsyncIterable<Uint8Array> {
    let size = 0;
    for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      size += chunk.length;
      if (size > restoreMaxBytes) throw tooLarge;
      yield chunk;
    }
  }
  const startedAt = monotonicNow();
  const image = await decodeImage(upload(), config);
  if (typeof image === "string")
    throw new CommandError(400, `The upload is not a valid uncompressed snapshot: ${image}`);
  const zxid = image.tree.lastProcessedZxid;
  request.socket.setTimeout(0);
  await authorizeRestore(call, image.tree);
  // A restore can take effect although the process dies before it logs the result.
  auditCommand(call, "restore", "invoked");
  await restore(call, image);
  instance.monitor.status().stats.observe("restore_time", monotonicNow() - startedAt);
  return { last_zxid: zxid };
}

/** Hands the image to the server (core/zab/restore.ts), which calls `veto` once more before it replaces its tree. */
async function restore(call: ServingCall, image: Image): Promise<void> {
  let denial: CommandError | undefined;
  const veto = (replaced: DataTree): string | undefined => {
    if (!call.request.socket.writable) return "the client closed the connection";
    try {
      authorizeReplacing(call, replaced, image.tree);
    } catch (error) {
      denial = error as CommandError;
    }
    return denial?.message;
  };
  const outcome = await call.instance.restore(image, veto);
  if (outcome.kind === "restored") return;
  if (outcome.kind === "unknown") {
    const advice = "The restore takes effect before any further write, or never. Check the data before you repeat it";
    throw new CommandError(500, `${OUTCOME_UNKNOWN}: ${outcome.reason}. ${advice}`);
  }
  const [status, verb] = outcome.kind === "refused" ? [409, "was refused"] : [500, "failed"];
  throw denial ?? new CommandError(status, `The restore ${verb}: ${outcome.reason}. The data is unchanged`);
}
