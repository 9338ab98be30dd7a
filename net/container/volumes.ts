/** Finds a container's data among the directories of the three images, whatever its variables are. */
import path from "node:path";
import type { Findings } from "../config/findings.ts";
import type { Mounts } from "./mounts.ts";
import type { ContainerSettings } from "./settings.ts";
import { DATA_DIRECTORIES } from "./variables.ts";
import type { Image } from "./variables.ts";

export interface Volumes {
  readonly dataDir: string;
  readonly dataLogDir: string;
}

const CONFLUENT_PARENT = "/var/lib/zookeeper";
/** The Dockerfile puts it there. */
const NEW_VOLUME = ".vivarium.new";
const { confluent: CONFLUENT, bitnami: BITNAMI } = DATA_DIRECTORIES;
const CONFLUENT_LOGS = "/var/lib/zookeeper/log";

/** All that {@link findVolumes} may choose without a variable. */
export const IMAGE_DIRECTORIES: readonly string[] = [
  ...Object.values(DATA_DIRECTORIES),
  "/datalog",
  "/data/log",
  CONFLUENT_LOGS,
  `${CONFLUENT}/log`,
];

/**
 * The directories in `values`, which are the lines from the variables; else those that hold data; else those that the
 * user has mounted; else the official image's. Of several mounted ones, that of `image` is preferred. If only `dataDir`
 * has a volume, the logs go to its subdirectory `log`, or in Bitnami's directory beside the snapshots.
 */
export function findVolumes(
  { image, given }: ContainerSettings,
  values: ReadonlyMap<string, string>,
  view: Mounts,
  findings: Findings,
): Volumes | undefined {
  const home = path.resolve(values.get("dataDir") ?? given.get("ZOO_DATA_DIR") ?? "/data");
  const logs = values.get("dataLogDir") ?? given.get("ZOO_DATA_LOG_DIR");
  const at = (dataDir: string, owner: Image): Volumes => {
    // If the official image's directory holds data too, the logs in /datalog belong to that data.
    const hasDatalog =
      view.holdsData("/datalog") && ![home, "/data"].some((each) => each !== dataDir && view.holdsData(each));
    const expected = hasDatalog ? "/datalog" : usualLogs(dataDir, owner, view);
    return { dataDir, dataLogDir: logs ?? logsInside(dataDir, expected, view) ?? expected };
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
    if (!view.holdsData(dataDir) || values.has("dataLogDir")) return used[0];
    const inside = logsInside(dataDir, path.resolve(dataLogDir), view);
    if (inside !== undefined)
      return fail(
        `ZOO_DATA_LOG_DIR names a directory without logs, but ${inside} has some; ` +
          `remove that variable, or move ${inside}/version-2 into ${dataLogDir}`,
      );
    if (view.holdsData(path.resolve(dataLogDir))) return used[0];
    if (dataLogDir === CONFLUENT_LOGS && !view.isMountPoint(dataLogDir))
      return fail(`${dataDir} holds data, but its logs are missing; ${mountAnonymous(CONFLUENT_LOGS)}`);
    if (dataLogDir === logs && view.holdsData("/datalog"))
      return fail(
        `ZOO_DATA_LOG_DIR names a directory without logs, but /datalog has some; if they belong to ${dataDir}, remove that variable`,
      );
    return used[0];
  }

  const preferred = { official: own, confluent, bitnami }[image];
  const mounted = [preferred, own, ...others].find(({ dataDir }) => view.isMounted(dataDir));
  const isNamed = given.has("ZOO_DATA_DIR") && (image === "official" || view.outlivesContainer(home));
  const fresh = isNamed ? own : (mounted ?? own);
  if (view.holdsData(CONFLUENT_LOGS) && path.resolve(fresh.dataLogDir) !== CONFLUENT_LOGS)
    return fail(`${CONFLUENT_LOGS} holds logs, but their data is missing; ${mountAnonymous(CONFLUENT)}`);
  const mayMissData = fresh === confluent || (image === "confluent" && !given.has("ZOO_DATA_DIR"));
  if (!mayMissData || view.isMountPoint(CONFLUENT)) return fresh;
  if (view.isMountPoint(CONFLUENT_PARENT) && hasOnlyMountPoints(view))
    return fail(
      `the volume at ${CONFLUENT_PARENT} has only the empty directories data and log; ${mountAnonymous(CONFLUENT)}, ` +
        `and the one at ${CONFLUENT_LOGS}; to start without data, add "dataDir=${CONFLUENT}" to ZOO_CFG_EXTRA`,
    );
  findings.add("warning", `the server starts without data; ${mountAnonymous(CONFLUENT)}`);
  return fresh;
}

/** Where `owner` has the logs of `dataDir`, if no variable says so. */
function usualLogs(dataDir: string, owner: Image, view: Mounts): string {
  const isNewVolume = view.isMounted(dataDir) && view.isUnused(dataDir) && !view.isMounted("/datalog");
  if (dataDir === CONFLUENT && (owner === "confluent" || isNewVolume || view.holdsData(confluentLogs(view))))
    return confluentLogs(view);
  // ZOO_DATA_LOG_DIR=/datalog looks like the image's default, which Bitnami's image does not have.
  const isTogether = view.holdsData(dataDir) || !view.isMounted("/datalog");
  if ((owner === "bitnami" || dataDir === BITNAMI) && isTogether) return dataDir;
  const isOnVolume = dataDir === "/data" && (view.isMounted(dataDir) || view.holdsData("/data/log"));
  return isOnVolume ? logsOnVolume(dataDir, "/datalog", view) : "/datalog";
}

function confluentLogs(view: Mounts): string {
  return logsOnVolume(CONFLUENT, CONFLUENT_LOGS, view);
}

/** Logs outside any volume would end with the container, so a new server has them inside `dataDir` instead. */
function logsOnVolume(dataDir: string, usual: string, view: Mounts): string {
  const inside = `${dataDir}/log`;
  return (
    logsInside(dataDir, usual, view) ??
    [usual, inside].find((each) => view.holdsData(each)) ??
    (view.isMounted(usual) || !view.isUnused(dataDir) ? usual : inside)
  );
}

/** The directory in which {@link logsOnVolume} has put the logs of `dataDir`, unless `expected` has logs. */
function logsInside(dataDir: string, expected: string, view: Mounts): string | undefined {
  const inside = path.join(dataDir, "log");
  return view.holdsLogs(inside) && !view.holdsLogs(expected) ? inside : undefined;
}

function choose(candidates: readonly Volumes[]): string {
  const choices = candidates.map(({ dataDir, dataLogDir }) => `"dataDir=${dataDir} dataLogDir=${dataLogDir}"`);
  return `to choose, add one of these to ZOO_CFG_EXTRA: ${choices.join(", ")}`;
}

/** What Confluent's anonymous volumes leave in a volume above them. A new volume gets the image's marker too. */
function hasOnlyMountPoints(view: Mounts): boolean {
  const isEmpty = (directory: string): boolean => view.list(directory)?.length === 0;
  return view.list(CONFLUENT_PARENT)?.includes(NEW_VOLUME) === false && [CONFLUENT, CONFLUENT_LOGS].every(isEmpty);
}

function mountAnonymous(directory: string): string {
  return `if Confluent's image ran here before, mount the anonymous volume that it had at ${directory}`;
}
