/** Writes a container's zoo.cfg and myid from its variables, and gives up root before the server starts. */
import fs from "node:fs";
import path from "node:path";
import { readConfigFile } from "../config/file.ts";
import type { ServeConfig } from "../config/file.ts";
import { Findings } from "../config/findings.ts";
import type { Environment } from "../config/system-properties.ts";
import { checkMounts } from "../config/missing-mounts.ts";
import { makeDirectories, REASONS, syncDirectory } from "../system/directories.ts";
import { ExitCode, StartError } from "../system/start-error.ts";
import { asDraft, configFileOf, planStart } from "./plan.ts";
import { checkAccess, leaveRoot } from "./user.ts";
import { DEFAULT_MEMBER } from "./variables.ts";

/** For a command other than the server's. It runs whatever happens here: the server's start reports what is wrong. */
export function writeDraft(env: Environment, program: string | undefined): void {
  const [file, findings] = [configFileOf(env), new Findings()];
  findings.attempt(() => {
    const { settings, text, directories, trusted, id } = planStart(file, env, findings);
    // Without a myid, `doctor` would not find the port in the default member's line.
    const lacksPort =
      program === "vivarium" && text?.endsWith(`${DEFAULT_MEMBER}\n`) && !settings.lines.has("clientPort");
    if (text !== undefined) write(file, asDraft(lacksPort ? `${text}clientPort=2181\n` : text));
    // A default, or the placeholder of a chart, would outlast the id that a shell command sets.
    const isFinal = program === "vivarium" || (settings.id?.variable === "ZOO_MY_ID" && !program?.endsWith("sh"));
    checkMountsOf(directories);
    const mayWrite = !isImageRoot(env) || trusted.includes(directories[0]!);
    if (id !== undefined && settings.id !== undefined && isFinal && mayWrite)
      write(path.join(directories[0]!, "myid"), `${id}\n`);
  });
}

/** Throws {@link StartError}. */
export function prepareServer(file: string, env: Environment, strict: boolean | undefined): ServeConfig {
  const findings = new Findings();
  const { settings, text, directories, trusted, id, configPaths } = planStart(file, env, findings);
  checkMountsOf(directories);
  findings.throwErrors(false);
  for (const directory of directories) checkAccess(directory);
  const writeId = (): void => {
    if (id !== undefined) write(path.join(directories[0]!, "myid"), `${id}\n`);
  };
  // Root writes nothing into a directory that the server's user may have named.
  const isTrusted = !isImageRoot(env) || trusted.includes(directories[0]!);
  if (isTrusted) writeId();
  // The official image keeps the first zoo.cfg that it has written.
  if (text !== undefined) write(file, settings.image === "official" ? text : asDraft(text));
  try {
    prepareUser(directories, env, trusted, configPaths);
    if (!isTrusted) writeId();
    const config = readConfigFile(file, { strict, env, variables: settings });
    return { ...config, warnings: [...findings.messages("strict", "warning"), ...config.warnings] };
  } catch (error) {
    if (!(error instanceof StartError)) throw error;
    // The next start must not prefer these files to corrected variables.
    if (id !== undefined) new Findings().attempt(() => remove(path.join(directories[0]!, "myid")));
    if (text !== undefined) new Findings().attempt(() => write(file, asDraft(text)));
    throw error;
  }
}

/** Outside the image, its scripts run the server as the calling user. Throws {@link StartError}. */
export function prepareUser(
  directories: readonly string[],
  env: Environment,
  trusted: readonly string[] = directories,
  files: readonly string[] = [],
): void {
  if (!isImageRoot(env)) return;
  checkMountsOf(directories);
  for (const directory of trusted) {
    // The server reports a directory that cannot be made.
    new Findings().attempt(() => explaining(directory, () => makeDirectories(directory)));
  }
  leaveRoot([...trusted, ...files, env["ZOO_LOG_DIR"] || "/logs"]);
  for (const directory of directories) checkAccess(directory, true);
}

/** The first of `directories` is dataDir, and the last is dataLogDir. */
function checkMountsOf(directories: readonly string[]): void {
  if (directories.length > 0)
    checkMounts({ dataDir: directories[0]!, dataLogDir: directories.at(-1)!, where: (key) => key });
}

function isImageRoot(env: Environment): boolean {
  return env["VIVARIUM_CONTAINER"] === "image" && process.getuid?.() === 0;
}

function write(file: string, text: string): void {
  const directory = path.dirname(file);
  explaining(file, () => {
    makeDirectories(directory);
    fs.rmSync(`${file}.tmp`, { force: true });
    fs.writeFileSync(`${file}.tmp`, text, { flag: "wx", flush: true, mode: /password/i.test(text) ? 0o600 : 0o666 });
    fs.renameSync(`${file}.tmp`, file);
    syncDirectory(directory);
  });
}

function remove(file: string): void {
  explaining(file, () => fs.rmSync(file, { force: true }));
}

function explaining(file: string, action: () => void): void {
  try {
    action();
  } catch (error) {
    const { code = "", message } = error as NodeJS.ErrnoException;
    throw new StartError(
      `${file}: cannot be written (${REASONS[code] ?? message}); ` +
        `mount a volume at ${path.dirname(file)} that user ${process.getuid?.()} can write to`,
      ExitCode.dataDirectory,
    );
  }
}
