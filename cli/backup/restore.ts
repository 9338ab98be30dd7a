/** `vivarium backup restore`: says what it will replace, asks, uploads, and tells the three outcomes apart. */
import fs from "node:fs";
import { Readable } from "node:stream";
import { cite } from "../../core/base/manual.ts";
import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import type { BackupFile } from "../../net/backup/file.ts";
import { encodeImage } from "../../net/backup/image.ts";
import { OUTCOME_UNKNOWN } from "../../net/http/command.ts";
import { ExitCode, StartError } from "../../net/system/start-error.ts";
import { refuse } from "../data/arguments.ts";
import { confirm } from "../data/confirm.ts";
import { hex, say } from "../data/records.ts";
import type { Admin, Reply } from "./admin-client.ts";
import { describeFailure, describeReply, readReply, responseTo } from "./admin-client.ts";
import { showProgress } from "./progress.ts";
import { describe, inspect } from "./status.ts";

export const EXIT_OUTCOME_UNKNOWN = 4;
/** A proxy may never answer `Expect: 100-continue`. */
const CONTINUE_WAIT_MS = 5000;
const SIGNALS = ["SIGINT", "SIGTERM"] as const;
const SEED = cite("offlineRestore");

const NOT_ON_APACHE =
  "this is Apache ZooKeeper, which restores only its memory, so a restart would bring the present data back. " +
  'For a restore that lasts, stop the clients and every member, run "vivarium backup seed" with this backup on ' +
  `every member, and then start them. See ${cite("restoreOnApache")}`;

export interface RestoreOptions {
  readonly yes?: true;
  readonly memoryOnly?: true;
}

interface Target {
  readonly isApache: boolean;
  readonly isStandalone: boolean;
  readonly state: string;
}

export async function restore(admin: Admin, file: string, options: RestoreOptions): Promise<boolean> {
  const backup = inspect(file);
  if ("damage" in backup) notRestored(`${file} is not a usable backup: ${backup.damage}`);
  if (backup.compression !== "none") notRestored(`${file} is compressed, which no server accepts; follow ${SEED}`);
  const { isApache, isStandalone, state } = await targetOf(admin);
  if (isApache && !options.memoryOnly) notRestored(NOT_ON_APACHE);
  if (!isApache && options.memoryOnly) refuse("--memory-only is for Apache's servers. A restore of this server lasts");
  const isPartial = isApache && !isStandalone;
  await say(`${admin.url} serves now: ${state}`);
  await describe(`${file} has`, backup);
  await say(
    isPartial
      ? "This is Apache ZooKeeper, which restores only this member. Block all clients first, and restore every member."
      : `The restore replaces all data of ${isStandalone ? "this server" : "the whole ensemble"}.`,
  );
  await say("Writes that the backup lacks are no longer served. Stop the applications first.");
  if (!(await confirm("Replace the data?", options))) return false;
  const reply = await upload(admin, await contentOf(file, backup));
  const error = reply.fields?.["error"];
  if (reply.status !== 200 || reply.fields === undefined || typeof error === "string")
    (isRefusal(reply, isApache) ? notRestored : unknown)(describeReply(reply));
  await say(`Restored: ${isPartial ? "this member, and no other, has" : "clients now get"} the data of ${file}.`);
  await say(
    isApache
      ? "Only the server's memory has changed. At a restart, it serves what its files hold."
      : 'The previous files are kept; "vivarium data kept" lists them.',
  );
  return true;
}

/** Whether a reply that is no success proves that the restore never takes effect. A proxy's 502 or 504 does not. */
function isRefusal({ status, fields }: Reply, isApache: boolean): boolean {
  if (status >= 400 && status < 500) return true;
  if (fields === undefined) return false;
  return status !== 500 || (!isApache && !String(fields["error"]).includes(OUTCOME_UNKNOWN));
}

async function targetOf(admin: Admin): Promise<Target> {
  const reply = await responseTo(admin.request("srvr").end())
    .then(readReply)
    .catch((error: unknown) => notRestored(`${admin.url}: ${describeFailure(error)}`));
  const { version, node_count: nodes, server_stats: stats, error } = reply.fields ?? {};
  if (typeof stats !== "object" || stats === null) {
    const advice = /not currently serving/.test(String(error)) ? `. Without a quorum, follow ${SEED}` : "";
    notRestored(`${admin.url}: ${describeReply(reply)}${advice}`);
  }
  const { server_state: mode, last_processed_zxid: zxid } = stats as Record<string, unknown>;
  return {
    isApache: !/vivarium/i.test(String(version)),
    isStandalone: mode === "standalone",
    // node_count includes the root twice, as "" and as "/".
    state: `${Number(nodes) - 1} nodes at zxid ${hex(Number(zxid))}, as ${String(mode)}`,
  };
}

interface Content {
  readonly bytes: number;
  readonly open: () => Readable;
}

/** From the file itself, Apache and earlier releases would open the nodes whose ACL it lacks. */
async function contentOf(file: string, { bytes, closed, image }: BackupFile): Promise<Content> {
  if (closed.length === 0) return { bytes, open: () => fs.createReadStream(file) };
  const encode = (): AsyncIterable<Uint8Array> => encodeImage(image, DEFAULT_SERVER_CONFIG, true);
  let size = 0;
  for await (const { length } of encode()) size += length;
  return { bytes: size, open: () => Readable.from(encode()) };
}

/** The body follows the server's `100 Continue`, so that a refusal arrives before it. */
async function upload(admin: Admin, { bytes, open }: Content): Promise<Reply> {
  const progress = showProgress("Uploaded");
  progress.total = bytes;
  const headers = { "content-type": "application/octet-stream", "content-length": bytes, expect: "100-continue" };
  const request = admin.request("restore", { method: "POST", headers });
  let body: Readable | undefined;
  const send = (): void => {
    body ??= open().on("error", (error) => request.destroy(error));
    if (body.readableFlowing !== null) return;
    body.on("data", ({ length }: Uint8Array) => (progress.bytes = (progress.bytes ?? 0) + length)).pipe(request);
  };
  const timer = setTimeout(send, CONTINUE_WAIT_MS);
  const interrupt = (signal: string): void => void request.destroy(new Error(`interrupted by ${signal}`));
  for (const signal of SIGNALS) process.once(signal, interrupt);
  try {
    return await readReply(await responseTo(request.once("continue", send)));
  } catch (error) {
    if (body === undefined) notRestored(describeFailure(error));
    return unknown(`there was no reply: ${(error as Error).message}`);
  } finally {
    for (const signal of SIGNALS) process.off(signal, interrupt);
    clearTimeout(timer);
    body?.destroy();
    request.destroy();
    progress.stop();
  }
}

function notRestored(cause: string): never {
  throw new StartError(`not restored, and the data is unchanged: ${cause}`, ExitCode.unexpected);
}

function unknown(cause: string): never {
  const advice = "Wait until the servers serve, write any node, and look at the data before you repeat the restore";
  throw new StartError(`the restore may or may not take effect: ${cause}. ${advice}`, EXIT_OUTCOME_UNKNOWN);
}
