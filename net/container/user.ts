/** The user of the image's server, and its access to the volumes. */
import fs from "node:fs";
import path from "node:path";
import { HISTORY_NAME } from "../system/data-access.ts";
import { isWritableDirectory, REASONS } from "../system/directories.ts";
import { ExitCode, StartError } from "../system/start-error.ts";

/** The id of the user and of the group, as in the official image. */
export const SERVER_USER = 1000;
/** What a server keeps in its directories, apart from its history. A volume may hold other programs' files too. */
const OWN_NAMES = /^(myid|sessionKey(\.tmp)?|initialize|zookeeper_audit\.log.*|\.vivarium\..*|zoo\.cfg\.dynamic.*)$/;

/** Gives these files, and the server's files in these directories, to the server's user, and becomes that user. */
export function leaveRoot(paths: readonly string[]): void {
  for (const each of paths.filter((file) => fs.existsSync(file))) {
    try {
      if (!hasForeignLink(path.resolve(each))) giveAway(fs.realpathSync(each), isOwn);
    } catch {
      // A file system may refuse this and still let the user write. `checkAccess` reports one that does not.
    }
  }
  try {
    process.setgroups!(process.getgroups!().filter((group) => group !== 0));
    process.setgid!(SERVER_USER);
    process.setuid!(SERVER_USER);
  } catch (error) {
    throw new StartError(
      `the server does not run as root, and cannot become user ${SERVER_USER} (${(error as Error).message}); ` +
        `run the container as that user, or give it the capabilities CHOWN, DAC_OVERRIDE, SETGID and SETUID`,
      ExitCode.invocation,
    );
  }
}

/** Whether the path has a symbolic link that root has not made. A user who can write to a volume can point one anywhere. */
export function hasForeignLink(file: string): boolean {
  const parent = path.dirname(file);
  if (parent === file) return false;
  if (hasForeignLink(parent)) return true;
  const stats = fs.lstatSync(file);
  if (!stats.isSymbolicLink()) return false;
  return stats.uid !== 0 || hasForeignLink(path.resolve(fs.realpathSync(parent), fs.readlinkSync(file)));
}

function isOwn(name: string): boolean {
  return HISTORY_NAME.test(name) || OWN_NAMES.test(name);
}

/** Follows no symbolic link. */
function giveAway(file: string, includes: (name: string) => boolean = () => true): void {
  fs.lchownSync(file, SERVER_USER, SERVER_USER);
  if (!fs.lstatSync(file).isDirectory()) return;
  // The first failure ends this, and a mounted myid may be read-only.
  const rank = (name: string): number => Number(name === "myid") - Number(name === "version-2");
  const entries = fs.readdirSync(file).toSorted((a, b) => rank(a) - rank(b));
  for (const name of entries) if (includes(name)) giveAway(path.join(file, name));
}

/** Throws a {@link StartError} with the remedy if the owner of a file keeps this user from using a data directory. */
export function checkAccess(directory: string, wasRoot = false): void {
  const inner = path.join(directory, "version-2");
  let existing = inner;
  while (!fs.existsSync(existing)) existing = path.dirname(existing);
  const directories = existing === inner ? [directory, inner] : [existing];
  const closed =
    directories.find((each) => denies(each, fs.constants.W_OK | fs.constants.X_OK)) ??
    (isWritableDirectory(inner) ? fs.readdirSync(inner) : [])
      .map((name) => path.join(inner, name))
      .find((file) => denies(file, fs.constants.R_OK));
  if (closed === undefined) return;
  const [owner, user] = [fs.statSync(closed).uid, process.getuid?.()];
  // The advice must not change the owner of a whole file system, and would not help a user that is the owner already.
  if (owner === user || closed === "/") return;
  const asOwner = owner === 0 ? "" : `run the container as user ${owner}, or `;
  const asRoot = wasRoot
    ? "; root changes the owner only of data directories that a variable, the image or a read-only zoo.cfg names, and follows only its own symbolic links"
    : `, or run the container as root, which changes the owner and serves as user ${SERVER_USER}`;
  const mountFirst = existing === inner ? "" : "first check that the right volume is mounted; if it is, ";
  throw new StartError(
    `${closed}: ${REASONS["EACCES"]!}: its owner is user ${owner}, and the server is user ${user}; ${mountFirst}${asOwner}` +
      `chown -R the volume to ${user}${asRoot}`,
    ExitCode.dataDirectory,
  );
}

function denies(file: string, mode: number): boolean {
  try {
    fs.accessSync(file, mode);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EACCES";
  }
}
