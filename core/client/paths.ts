/**
 * Paths as the application spells them: validated before anything is sent, and moved under the chroot of the connect
 * string and back (Java: PathUtils, Chroot). The server never hears of a chroot.
 */
import { pathFault } from "../protocol/paths.ts";
import { badArguments } from "./errors.ts";

/** Outside every chroot: the ensemble's configuration. */
export const CONFIG_NODE = "/zookeeper/config";

/** Throws `BADARGUMENTS` for what ZooKeeper's PathUtils refuses. `sequential`: a suffix of digits will follow. */
export function requirePath(path: string, sequential = false): void {
  const problem = pathFault(sequential ? `${path}1` : path);
  if (problem !== undefined) throw badArguments(problem, String(path));
}

/** The parent's path, or undefined for `/`. Also takes a sequential node's prefix, which may end with a slash. */
export function parentOf(path: string): string | undefined {
  if (path === "/") return undefined;
  return path.slice(0, path.lastIndexOf("/")) || "/";
}

/** Translates paths between the application's and the server's form. */
export class Chroot {
  /** The chroot without a trailing slash. Empty if there is none. */
  readonly prefix: string;

  /** `path` is a valid path; `/` is no chroot. */
  constructor(path: string) {
    this.prefix = path === "/" ? "" : path;
  }

  /** Adds the chroot. With `sequential`, `/` keeps its slash, because a number follows. */
  toServer(path: string, sequential = false): string {
    if (this.prefix === "") return path;
    return path === "/" && !sequential ? this.prefix : this.prefix + path;
  }

  /** Removes the chroot. A path outside it, such as `/zookeeper/config`, is unchanged. */
  toClient(path: string): string {
    const prefix = this.prefix;
    if (prefix === "" || !path.startsWith(prefix)) return path;
    if (path.length === prefix.length) return "/";
    return path[prefix.length] === "/" ? path.slice(prefix.length) : path;
  }
}
