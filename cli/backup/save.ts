/** `vivarium backup save`: downloads a snapshot. The file gets its name only when it is verified and on disk. */
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import type { BackupFile } from "../../net/backup/file.ts";
import { syncDirectory } from "../../net/system/directories.ts";
import { ExitCode, StartError } from "../../net/system/start-error.ts";
import { refuse } from "../data/arguments.ts";
import { say } from "../data/records.ts";
import type { Admin } from "./admin-client.ts";
import { describeFailure, describeReply, readReply, responseTo } from "./admin-client.ts";
import { showProgress } from "./progress.ts";
import { describe, fieldsOf, inspect } from "./status.ts";

const SIGNALS = ["SIGINT", "SIGTERM"] as const;

export async function save(admin: Admin, target: string, json: boolean): Promise<boolean> {
  const file = fileFor(target);
  const partial = `${file}.${randomBytes(4).toString("hex")}.partial`;
  // A backup holds every node, whatever its ACL.
  const handle = await fs.promises.open(partial, "wx", 0o600);
  const interrupt = (signal: NodeJS.Signals): void => {
    fs.rmSync(partial, { force: true });
    process.kill(process.pid, signal);
  };
  for (const signal of SIGNALS) process.once(signal, interrupt);
  let backup: BackupFile;
  try {
    try {
      await download(admin, handle);
      await handle.sync();
    } finally {
      await handle.close();
    }
    const read = inspect(partial);
    backup = "damage" in read ? fail(admin, `the download is not a usable backup: ${read.damage}`) : read;
    publish(partial, file);
  } finally {
    fs.rmSync(partial, { force: true });
    for (const signal of SIGNALS) process.off(signal, interrupt);
  }
  syncDirectory(path.dirname(file));
  if (json) await say(JSON.stringify({ ok: true, file, ...fieldsOf(backup) }));
  else await describe(`Saved ${file}`, backup);
  return true;
}

function fileFor(target: string): string {
  if (target === "-" || target === "") refuse("name a file or a directory; a backup is verified before it is saved");
  const isDirectory = fs.statSync(target, { throwIfNoEntry: false })?.isDirectory() === true;
  if (!isDirectory && /[/\\]$/.test(target)) refuse(`the directory ${target} does not exist`);
  const time = new Date().toISOString().replaceAll(/[-:]/g, "");
  const file = isDirectory ? path.join(target, `zookeeper-${time}.backup`) : target;
  if (!fs.existsSync(path.dirname(file))) refuse(`the directory ${path.dirname(file)} does not exist`);
  if (fs.lstatSync(file, { throwIfNoEntry: false }) !== undefined) refuseExisting(file);
  return file;
}

async function download(admin: Admin, handle: fs.promises.FileHandle): Promise<void> {
  const progress = showProgress("Downloaded");
  const request = admin.request("snapshot?streaming=true").end();
  try {
    const response = await responseTo(request);
    // Without a quorum, Apache answers 200 with an error in JSON.
    if (response.statusCode !== 200 || /json|text/.test(response.headers["content-type"] ?? ""))
      fail(admin, describeReply(await readReply(response)));
    progress.total = Number(response.headers["snapshot_size"]) || undefined;
    progress.bytes = 0;
    for await (const chunk of response as AsyncIterable<Buffer>) {
      await handle.appendFile(chunk).catch((error: Error) => {
        throw new StartError(`nothing was saved: the file cannot be written: ${error.message}`, ExitCode.dataDirectory);
      });
      progress.bytes += chunk.length;
    }
    if (progress.total !== undefined && progress.bytes !== progress.total)
      fail(admin, `the download has ${progress.bytes} of ${progress.total} bytes`);
  } catch (error) {
    throw error instanceof StartError ? error : fail(admin, describeFailure(error));
  } finally {
    request.destroy();
    progress.stop();
  }
}

/** Unlike a rename, a link fails if the file has appeared meanwhile. Not every file system has links. */
function publish(partial: string, file: string): void {
  try {
    fs.linkSync(partial, file);
  } catch {
    if (fs.existsSync(file)) refuseExisting(file);
    fs.renameSync(partial, file);
  }
}

function refuseExisting(file: string): never {
  refuse(`${file} exists, and a backup replaces no file; choose another name, or name a directory`);
}

function fail({ url }: Admin, cause: string): never {
  throw new StartError(`nothing was saved from ${url}: ${cause}`, ExitCode.unexpected);
}
