/** Decides, from a container's variables and files, which zoo.cfg and myid its server starts with. Writes nothing. */
import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import type { Findings } from "../config/findings.ts";
import { readTextFile } from "../system/read-file.ts";
import { withoutPrefix } from "../config/system-properties.ts";
import type { Environment } from "../config/system-properties.ts";
import { Mounts, ownFileSystem } from "./mounts.ts";
import type { FileSystem } from "./mounts.ts";
import { trustedDirectories } from "./ownership.ts";
import { checkPersistence } from "./persistence.ts";
import { keyOf, readSettings, reportUnused, valuesOf, valuesOfLines } from "./settings.ts";
import type { ContainerSettings, Setting } from "./settings.ts";
import { DATA_DIRECTORIES } from "./variables.ts";
import { findVolumes } from "./volumes.ts";
import { readServerId } from "../config/server-id.ts";

export interface Plan {
  readonly settings: ContainerSettings;
  /** The text of zoo.cfg. Undefined if the existing file counts. */
  readonly text: string | undefined;
  /** `dataDir`, and `dataLogDir` if there is one. Empty if the configuration has no `dataDir`. */
  readonly directories: readonly string[];
  /** What root may create, write to and give to the server's user for `directories`. */
  readonly trusted: readonly string[];
  /** Undefined if `myid` exists, or is not needed. */
  readonly id: string | undefined;
  /** What root must give to the server's user, besides `trusted`. */
  readonly configPaths: readonly string[];
}

const DRAFT_NOTE = "# Until this file is edited, the server's start writes it again from the variables.";

/** A reconfiguration moves these keys out of zoo.cfg. */
const DYNAMIC_KEYS = /^((server|group|weight)\.|(secureC|c)lientPort)/;

export function configFileOf(env: Environment): string {
  return path.resolve(env["ZOO_CONF_DIR"] || "/conf", "zoo.cfg");
}

/**
 * The server's start replaces a draft, unless it has been edited. A command that comes before the server gets a draft,
 * since it may still set variables.
 */
export function asDraft(text: string): string {
  const hash = createHash("sha256").update(text).digest("hex");
  return `${text}${DRAFT_NOTE} ${hash}\n`;
}

function isReplaceable(file: string, { lines }: ContainerSettings): boolean {
  if (!fs.existsSync(file)) return true;
  const text = readTextFile(file);
  // An init container may have had the members, which this one lacks.
  const isEnsemble = (keys: Iterable<string>): boolean =>
    [...keys].filter((key) => key.startsWith("server.")).length > 1;
  if (isEnsemble(valuesOf(text).keys()) && !isEnsemble(lines.keys())) return false;
  return text === asDraft(text.slice(0, text.lastIndexOf(DRAFT_NOTE)));
}

/** Throws {@link StartError} if `file` cannot be read. */
export function planStart(
  file: string,
  env: Environment,
  findings: Findings,
  fileSystem: FileSystem = ownFileSystem(),
): Plan {
  const mounts = new Mounts(fileSystem);
  const settings = readSettings(env, findings, mounts);
  const isImageFile = path.resolve(file) === configFileOf(env);
  const isWritten = isImageFile && isReplaceable(file, settings);
  const text = isWritten ? compose(settings, mounts, findings) : readTextFile(file);
  const values = valuesOf(text);
  if (isWritten) reportDefaults(settings, findings);
  else reportOverridden(settings, values, file, findings);
  const dataDir = values.get("dataDir");
  const named = dataDir ? [dataDir, values.get("dataLogDir") || dataDir] : [];
  const directories = [...new Set(named.map((each) => path.resolve(each)))];
  const source = isWritten ? (settings.lines.get("dataDir")?.variable ?? "ZOO_DATA_DIR") : file;
  checkPersistence(directories, source, env["VIVARIUM_CONTAINER"] === "image", mounts, findings);
  if (directories[1] === "/data/log" && !settings.given.has("ZOO_DATA_LOG_DIR") && !settings.lines.has("dataLogDir")) {
    findings.add(
      "warning",
      "the transaction logs are in /data/log. Set ZOO_DATA_LOG_DIR=/data/log before you run Apache's image on this " +
        "volume; without that, it serves an old tree and reports no error",
    );
  }
  const id = dataDir ? newId(settings, directories[0]!, isWritten, findings) : undefined;
  // The default member line, which has the client port, is that of server 1.
  const hasPort = ["clientPort", "secureClientPort", `server.${Number(id ?? 1)}`].some((name) => values.has(name));
  if (isWritten && settings.image === "official" && !settings.given.has("ZOO_SERVERS") && !hasPort)
    findings.add("error", "ZOO_SERVERS: is missing, and a server whose id is not 1 needs it; write the members' lines");
  return {
    settings,
    text: isWritten ? text : undefined,
    directories,
    trusted: trustedDirectories(directories, isWritten ? undefined : file, env, mounts),
    id,
    configPaths: [
      ...(isWritten || text.includes(DRAFT_NOTE) ? [file] : []),
      ...(isImageFile && values.get("reconfigEnabled")?.toLowerCase() === "true" ? [path.dirname(file)] : []),
    ],
  };
}

function compose(settings: ContainerSettings, mounts: Mounts, findings: Findings): string {
  const { lines, given } = settings;
  const texts = Array.from(lines.values(), ({ text }) => text);
  const volumes = findVolumes(settings, valuesOfLines(settings), mounts, findings);
  const found = Object.entries<string>({ ...volumes }).filter(([key]) => !lines.has(key));
  for (const [key, value] of found) {
    const variable = key === "dataDir" ? "ZOO_DATA_DIR" : "ZOO_DATA_LOG_DIR";
    if (given.has(variable) && path.resolve(given.get(variable)!) !== path.resolve(value))
      reportUnused(variable, [], `the volume is at ${value}`, findings);
  }
  const all = [...found.map((entry) => entry.join("=")), ...texts];
  return all.map((line) => `${line}\n`).join("");
}

/** Names the defaults that differ between Bitnami's older and newer images. */
function reportDefaults(settings: ContainerSettings, findings: Findings): void {
  const { image, lines, flags } = settings;
  if (image !== "bitnami") return;
  const values = new Map([
    ...flags.map(({ key, value }) => [withoutPrefix(key), value] as const),
    ...valuesOfLines(settings),
  ]);
  const isOn = (key: string): boolean => values.get(key)?.toLowerCase() === "true";
  const address = lines.get("admin.serverAddress");
  if (isOn("admin.enableServer") && address !== undefined && address.variable === undefined) {
    findings.add(
      "warning",
      "ZOO_ADMIN_SERVER_ADDRESS is not set, so the AdminServer listens on 127.0.0.1 only; " +
        "if a probe or a published port needs it, set 0.0.0.0, which opens it to all who can reach the container; " +
        "ZOO_ENABLE_ADMIN_SERVER=no turns it off, as it is in Bitnami's current image",
    );
  }
  if (isOn("quorum.auth.enableSasl") && !values.has("fips-mode")) {
    findings.add(
      "warning",
      "ZOO_FIPS_MODE is not set, so members may log in with DIGEST-MD5, which Bitnami's current image forbids; " +
        "set ZOO_FIPS_MODE=no to confirm that",
    );
  }
}

function reportOverridden(
  { lines }: ContainerSettings,
  values: ReadonlyMap<string, string>,
  file: string,
  findings: Findings,
): void {
  const implied = (key: string): string | undefined =>
    key === "admin.enableServer" ? String(values.has("admin.serverPort")) : undefined;
  const differs = ({ text }: Setting): boolean =>
    [...valuesOf(text)].some(
      ([key, value]) =>
        (values.get(key) ?? implied(key)) !== value && !(values.has("dynamicConfigFile") && DYNAMIC_KEYS.test(key)),
    );
  const lost = [...lines.values()].filter((line) => line.variable !== undefined && differs(line));
  for (const variable of new Set(lost.map((line) => line.variable!))) {
    const texts = lost.filter((line) => line.variable === variable).map(({ text }) => text);
    reportUnused(variable, texts, `${file} exists, and does not have its ${keyOf(texts[0]!)}`, findings);
  }
}

function newId(
  { id, image, given }: ContainerSettings,
  dataDir: string,
  isWritten: boolean,
  findings: Findings,
): string | undefined {
  const file = path.join(dataDir, "myid");
  if (fs.existsSync(file) && fs.statSync(file).size > 0) {
    const stored = id && findings.attempt(() => readServerId(dataDir));
    if (stored !== undefined && stored !== Number(id!.text))
      reportUnused(id!.variable!, [], `${file} exists, and says ${stored}`, findings);
    return undefined;
  }
  if (id !== undefined) {
    if (/^[+-]?\d{1,15}$/.test(id.text)) return id.text;
    findings.add("error", `${id.variable!}: is not a server id; write the number of this server among the members`);
  } else if (image === "confluent" && given.has("ZOOKEEPER_SERVERS"))
    findings.add("error", "ZOOKEEPER_SERVER_ID: is missing; write this server's position in ZOOKEEPER_SERVERS, from 1");
  // A zoo.cfg with a directory of its own comes with its own myid. A default there would give all members one id.
  else if (isWritten || [given.get("ZOO_DATA_DIR") ?? "/data", DATA_DIRECTORIES.bitnami].some(isAt(dataDir)))
    return "1";
  return undefined;
}

const isAt = (directory: string) => (other: string) => path.resolve(other) === directory;
