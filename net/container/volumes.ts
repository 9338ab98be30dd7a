/** Finds a container's data among the directories of the three images, whatever its variables are. */
import fs from "node:fs";
import path from "node:path";
import type { Findings } from "../config/findings.ts";
import type { ContainerSettings } from "./settings.ts";

export interface Volumes {
  readonly dataDir: string;
  readonly dataLogDir: string;
}

/** A container's file system. */
export interface FileSystem {
  /** Where its `/` is. */
  readonly root: string;
  /** The text of Linux's mountinfo. */
  readonly mounts: string;
}

const CONFLUENT = "/var/lib/zookeeper/data";
const CONFLUENT_LOGS = "/var/lib/zookeeper/log";
export const BITNAMI = "/bitnami/zookeeper/data";
/** An engine makes such a volume for each `VOLUME` of the image at which nothing is mounted. */
const ANONYMOUS = /\/[0-9a-f]{64}(\/_data)?$/;

export function ownFileSystem(): FileSystem {
  const file = "/proc/self/mountinfo";
  return { root: "/", mounts: fs.existsSync(file) ? fs.readFileSync(file, "utf8") : "" };
}

/** The directories that hold data; else those that the user has mounted; else the official image's. */
export function findVolumes(
  { image, given }: ContainerSettings,
  { root, mounts }: FileSystem,
  findings: Findings,
): Volumes | undefined {
  const mountPoints = mountPointsIn(mounts);
  const isMounted = (directory: string): boolean => mountPoints.some((each) => `${directory}/`.startsWith(`${each}/`));
  const holdsData = (directory: string): boolean => fs.existsSync(path.join(root, directory, "version-2"));

  const logs = given.get("ZOO_DATA_LOG_DIR");
  // ZOO_DATA_LOG_DIR=/datalog looks like the image's default, which Bitnami's image does not have.
  const usesDatalog = holdsData("/datalog") || (isMounted("/datalog") && !holdsData(BITNAMI));
  // Logs outside any volume would end with the container.
  const confluentLogs =
    [CONFLUENT_LOGS, `${CONFLUENT}/log`].find(holdsData) ??
    (isMounted(CONFLUENT_LOGS) || holdsData(CONFLUENT) ? CONFLUENT_LOGS : `${CONFLUENT}/log`);
  const official = { dataDir: path.resolve(given.get("ZOO_DATA_DIR") ?? "/data"), dataLogDir: logs ?? "/datalog" };
  const confluent = { dataDir: CONFLUENT, dataLogDir: confluentLogs };
  const bitnami = { dataDir: BITNAMI, dataLogDir: logs ?? (usesDatalog ? "/datalog" : BITNAMI) };

  const others = [confluent, bitnami].filter(({ dataDir }) => dataDir !== official.dataDir);
  const used = [official, ...others].filter(({ dataDir }) => holdsData(dataDir));
  if (used.length > 1) {
    const choices = used.map(({ dataDir, dataLogDir }) => `"dataDir=${dataDir} dataLogDir=${dataLogDir}"`);
    const names = used.map(({ dataDir }) => dataDir).join(" and ");
    findings.add(
      "error",
      `${names} each hold data; to choose, add one of these to ZOO_CFG_EXTRA: ${choices.join(", ")}`,
    );
    return undefined;
  }
  if (used[0] === confluent && !holdsData(confluentLogs) && !isMounted(confluentLogs)) {
    findings.add("error", `${CONFLUENT} holds data, but its logs are missing; ${mountAnonymous(CONFLUENT_LOGS)}`);
    return undefined;
  }
  if (used.length === 1 || given.has("ZOO_DATA_DIR")) return used[0] ?? official;
  if (image === "confluent" && !mountPoints.includes(CONFLUENT))
    findings.add("warning", `the server starts without data; ${mountAnonymous(CONFLUENT)}`);
  const preferred = { official: [official, bitnami], confluent: [confluent, official], bitnami: [bitnami, official] };
  return preferred[image].find(({ dataDir }) => isMounted(dataDir)) ?? official;
}

function mountAnonymous(directory: string): string {
  return `if Confluent's image ran here before, mount the anonymous volume that it had at ${directory}`;
}

/** Those of the user's own mounts. */
function mountPointsIn(mounts: string): string[] {
  return mounts
    .split("\n")
    .map((line) => line.split(" "))
    .filter(([, , , source = "", target]) => target !== undefined && !ANONYMOUS.test(source))
    .map(([, , , , target]) => target!)
    .filter((target) => !["/", "/var", "/var/lib"].includes(target));
}
