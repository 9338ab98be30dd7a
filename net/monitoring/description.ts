/** The version and environment that the four-letter words print. Java: Environment, Version. */
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import type { ServerDescription } from "../../core/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import { BUILD_STAMP } from "../system/build-stamp.ts";
import type { BuildStamp } from "../system/build-stamp.ts";
import { keptGauges } from "../data/kept.ts";
import { isSameDirectory } from "../system/directories.ts";
import { volumesGauge } from "../data/free-space.ts";
import { fileDescriptors } from "../host/file-descriptors.ts";
import { heapUse, memoryGauge, memoryLimitGauge } from "../system/memory.ts";
import { packageFile } from "../system/package-files.ts";
import { homeDirectory } from "../system/home-directory.ts";

export function describeServer(
  given: Omit<ServerDescription, "version" | "environment" | "fileDescriptors">,
): ServerDescription {
  const version = versionLine();
  const hasTwoDirectories = (): boolean =>
    !isSameDirectory(path.join(given.dataDir, "version-2"), path.join(given.dataLogDir, "version-2"));
  const volumes = volumesGauge(given.dataDir, given.dataLogDir);
  return {
    ...given,
    version,
    environment: environment(version),
    fileDescriptors,
    hasTwoDirectories,
    ...keptGauges(given.dataDir, given.dataLogDir),
    volumes,
    memory: memoryGauge(),
    heap: heapUse,
    memoryLimit: memoryLimitGauge(),
  };
}

/** Vivarium's own version. */
export function release(): string {
  return (BUILD_STAMP ?? unstamped()).version;
}

/** `X.Y.Z-…, built on …`. Tools read the leading numbers as the ZooKeeper version. */
function versionLine(): string {
  const { version, time } = BUILD_STAMP ?? unstamped();
  return `${DEFAULT_SERVER_CONFIG.description.version}-${version}, built on ${time.slice(0, 16).replace("T", " ")} UTC`;
}

/** For the sources, and for what only tsc has built. */
function unstamped(): BuildStamp {
  const manifest = packageFile("package.json");
  if (manifest === undefined) return { version: "unknown", time: new Date(0).toISOString() };
  const { version } = JSON.parse(fs.readFileSync(manifest, "utf8")) as { version: string };
  return { version, time: fs.statSync(manifest).mtime.toISOString() };
}

/** `envi`'s keys, in ZooKeeper's order. The JVM's keys describe Node. */
function environment(version: string): [string, string][] {
  const megabytes = (bytes: number): string => `${Math.round(bytes / 1024 / 1024)}MB`;
  const memory = process.memoryUsage();
  const { username } = userInfo();
  return [
    ["zookeeper.version", version],
    ["host.name", os.hostname()],
    ["java.version", `none; Node.js ${process.version}`],
    ["java.vendor", "none"],
    ["java.home", process.execPath],
    ["java.class.path", ""],
    ["java.library.path", ""],
    ["java.io.tmpdir", os.tmpdir()],
    ["java.compiler", `V8 ${process.versions.v8}`],
    ["os.name", os.type()],
    ["os.arch", os.arch()],
    ["os.version", os.release()],
    ["user.name", username],
    ["user.home", homeDirectory()],
    ["user.dir", process.cwd()],
    ["os.memory.free", megabytes(memory.heapTotal - memory.heapUsed)],
    ["os.memory.max", megabytes(os.totalmem())],
    ["os.memory.total", megabytes(memory.heapTotal)],
  ];
}

/** A container may run under a uid that has no name. */
export function userInfo(): { username: string } {
  try {
    return os.userInfo();
  } catch {
    return { username: String(process.getuid?.() ?? "") };
  }
}
