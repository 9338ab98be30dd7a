/** Splits paths, and names the reserved ones. */
const ROOT_PATH = "/";
export const ZOOKEEPER_PATH = "/zookeeper";
export const QUOTA_PATH = "/zookeeper/quota";
export const CONFIG_PATH = "/zookeeper/config";

/** "a" of `/a/b`, as metrics name a quota's paths (Java: PathUtils.getTopNamespace). */
export function topPart(path: string): string {
  return path.split("/", 2)[1]!;
}

/** The path of the parent: `/` for a top level node. Meant for paths with at least one slash. */
export function parentPath(path: string): string {
  const slash = path.lastIndexOf("/");
  return slash <= 0 ? ROOT_PATH : path.slice(0, slash);
}

export function isAtOrBelow(path: string, root: string): boolean {
  return root === ROOT_PATH || (path.startsWith(root) && (path.length === root.length || path[root.length] === "/"));
}

/** What a sequential create appends: the parent's stored cversion as Java's `%010d`, whose width counts the sign. */
export function sequenceSuffix(cversion: number): string {
  return cversion < 0 ? `-${String(-cversion).padStart(9, "0")}` : String(cversion).padStart(10, "0");
}

/** Nodes that clients cannot delete (Java: ZKDatabase.isSpecialPath). */
export function isReserved(path: string): boolean {
  return path === ROOT_PATH || path === ZOOKEEPER_PATH || path === QUOTA_PATH || path === CONFIG_PATH;
}
