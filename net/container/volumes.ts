/** Finds a container's data among the directories of the three images, whatever its variables are. */
import fs from "node:fs";
import path from "node:path";
import type { Findings } from "../config/findings.ts";
import type { ContainerSettings } from "./settings.ts";
import type { Image } from "./variables.ts";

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

const CONFLUENT_PARENT = "/var/lib/zookeeper";
/** The Dockerfile puts it there. */
const NEW_VOLUME = ".vivarium.new";
const CONFLUENT = "/var/lib/zookeeper/data";
const CONFLUENT_LOGS = "/var/lib/zookeeper/log";
export const BITNAMI = "/bitnami/zookeeper/data";
/** An engine makes such a volume for each `VOLUME` of the image at which nothing is mounted. */
const ANONYMOUS = /\/[0-9a-f]{64}(\/_data)?$/;

export function ownFileSystem(): FileSystem {
  const file = "/proc/self/mountinfo";
  return { root: "/", mounts: fs.existsSync(file) ? fs.readFileSync(file, "utf8") : "" };
}

/**
 * The directories in `values`, which are the lines from the variables; else those that hold data; else those that the
 * user has mounted; else the official image's.
 */
export function findVolumes(
  { image, given }: ContainerSettings,
  values: ReadonlyMap<string, string>,
  fileSystem: FileSystem,
  findings: Findings,
): Volumes | undefined {
  const view = new View(fileSystem);
  const home = path.resolve(values.get("dataDir") ?? given.get("ZOO_DATA_DIR") ?? "/data");
  const logs = values.get("dataLogDir") ?? given.get("ZOO_DATA_LOG_DIR");
  const at = (dataDir: string, owner: Image): Volumes => {
    // If the official image's directory holds data too, the logs in /datalog belong to that data.
    const hasDatalog =
      view.holdsData("/datalog") && ![home, "/data"].some((each) => each !== dataDir && view.holdsData(each));
    return { dataDir, dataLogDir: logs ?? (hasDatalog ? "/datalog" : usualLogs(dataDir, owner, view)) };
  };
  const own = at(home, home === "/data" ? "official" : image);
  const bitnami = at(BITNAMI, "bitnami");
  const confluent = { dataDir: CONFLUENT, dataLogDir: values.get("dataLogDir") ?? confluentLogs(view) };
  const fail = (message: string): undefined => {
    findings.add("error", message);
  };

  const others = [confluent, bitnami, at("/data", "official")].filter(({ dataDir }) => dataDir !== home);
  const isChosen = values.has("dataDir") || (given.has("ZOO_DATA_DIR") && view.holdsData(home));
  const used = isChosen ? [own] : [own, ...others].filter(({ dataDir }) => view.holdsData(dataDir));
  const names = used.map(({ dataDir }) => dataDir).join(" and ");
  // The other images ignore ZOO_DATA_DIR, so with their variables it may be left over from the official one.
  if (image === "official" && given.has("ZOO_DATA_DIR") && used.length > 0 && used[0] !== own)
    return fail(
      `ZOO_DATA_DIR names a directory without data, but there is data in ${names}; ${choose([...used, own])}`,
    );
  if (used.length > 1) return fail(`${names} each hold data; ${choose(used)}`);
  if (used[0] !== undefined) {
    const { dataDir, dataLogDir } = used[0];
    if (!view.holdsData(dataDir) || view.holdsData(path.resolve(dataLogDir)) || values.has("dataLogDir"))
      return used[0];
    if (dataLogDir === CONFLUENT_LOGS && !view.isMountPoint(dataLogDir))
      return fail(`${dataDir} holds data, but its logs are missing; ${mountAnonymous(CONFLUENT_LOGS)}`);
    if (dataLogDir === logs && view.holdsData("/datalog"))
      return fail(
        `ZOO_DATA_LOG_DIR names a directory without logs, but /datalog has some; if they belong to ${dataDir}, remove that variable`,
      );
    return used[0];
  }

  const preferred = { official: [own, bitnami], confluent: [confluent, own], bitnami: [bitnami, own] }[image];
  const fresh = given.has("ZOO_DATA_DIR") ? own : (preferred.find(({ dataDir }) => view.isMounted(dataDir)) ?? own);
  if (view.holdsData(CONFLUENT_LOGS) && path.resolve(fresh.dataLogDir) !== CONFLUENT_LOGS)
    return fail(`${CONFLUENT_LOGS} holds logs, but their data is missing; ${mountAnonymous(CONFLUENT)}`);
  if (image !== "confluent" || view.isMountPoint(CONFLUENT) || given.has("ZOO_DATA_DIR")) return fresh;
  if (view.isMountPoint(CONFLUENT_PARENT) && view.hasOnlyMountPoints())
    return fail(
      `the volume at ${CONFLUENT_PARENT} has only the empty directories data and log; ${mountAnonymous(CONFLUENT)}, ` +
        `and the one at ${CONFLUENT_LOGS}; to start without data, add "dataDir=${CONFLUENT}" to ZOO_CFG_EXTRA`,
    );
  findings.add("warning", `the server starts without data; ${mountAnonymous(CONFLUENT)}`);
  return fresh;
}

/** Where `owner` has the logs of `dataDir`, if no variable says so. */
function usualLogs(dataDir: string, owner: Image, view: View): string {
  if (dataDir === CONFLUENT && (owner === "confluent" || view.holdsData(confluentLogs(view))))
    return confluentLogs(view);
  // ZOO_DATA_LOG_DIR=/datalog looks like the image's default, which Bitnami's image does not have.
  const isTogether = view.holdsData(dataDir) || !view.isMounted("/datalog");
  return owner === "bitnami" && isTogether ? dataDir : "/datalog";
}

function confluentLogs(view: View): string {
  // Logs outside any volume would end with the container.
  const inside = `${CONFLUENT}/log`;
  return (
    [CONFLUENT_LOGS, inside].find((each) => view.holdsData(each)) ??
    (view.isMounted(CONFLUENT_LOGS) || view.holdsData(CONFLUENT) ? CONFLUENT_LOGS : inside)
  );
}

function choose(candidates: readonly Volumes[]): string {
  const choices = candidates.map(({ dataDir, dataLogDir }) => `"dataDir=${dataDir} dataLogDir=${dataLogDir}"`);
  return `to choose, add one of these to ZOO_CFG_EXTRA: ${choices.join(", ")}`;
}

/** What a container's file system shows about its volumes. */
class View {
  readonly #root: string;
  readonly #mountPoints: readonly string[];

  constructor({ root, mounts }: FileSystem) {
    this.#root = root;
    this.#mountPoints = mountPointsIn(mounts);
  }

  isMountPoint(directory: string): boolean {
    return this.#mountPoints.includes(directory);
  }

  isMounted(directory: string): boolean {
    return this.#mountPoints.some((each) => `${directory}/`.startsWith(`${each}/`));
  }

  /** A volume that this user cannot search counts too, so that the start names its owner. */
  holdsData(directory: string): boolean {
    try {
      fs.accessSync(path.join(this.#root, directory, "version-2"));
      return true;
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === "EACCES" && this.isMounted(directory);
    }
  }

  /** What Confluent's anonymous volumes leave in a volume above them. A new volume gets the image's marker too. */
  hasOnlyMountPoints(): boolean {
    const list = (directory: string): string[] => fs.readdirSync(path.join(this.#root, directory));
    try {
      return !list(CONFLUENT_PARENT).includes(NEW_VOLUME) && [CONFLUENT, CONFLUENT_LOGS].flatMap(list).length === 0;
    } catch {
      return false;
    }
  }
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
