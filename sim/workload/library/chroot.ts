/**
 * Translates between the full paths of steps and the paths that a caller with a chroot uses. It shares no code with the
 * client library, whose translation it checks. `root` is empty for no chroot.
 */
import type { Act, Request } from "../steps.ts";

function isWithin(root: string, path: string): boolean {
  return path === root || path.startsWith(`${root}/`);
}

/** A path outside `root` stays as it is. */
export function callerPath(root: string, path: string): string {
  return isWithin(root, path) ? path.slice(root.length) || "/" : path;
}

export function fullPath(root: string, path: string): string {
  return path === "/" ? root || "/" : root + path;
}

/** Whether a caller under `root` can take the step. It cannot name a sequential sibling of its root. */
export function isPossibleUnder(root: string, act: Act): boolean {
  if (root === "") return true;
  if (act.op === "multiRead") return act.paths.every((path) => isWithin(root, path));
  return (act.op === "multi" ? act.ops : [act]).every(
    (part) =>
      !("path" in part) ||
      (isWithin(root, part.path) && !(part.path === root && "mode" in part && part.mode.includes("Sequential"))),
  );
}

/** The request as its caller spells it. */
export function callerRequest(root: string, request: Request): Request {
  if (root === "") return request;
  if (request.op === "multiRead") return { ...request, paths: request.paths.map((path) => callerPath(root, path)) };
  if (request.op === "multi")
    return { ...request, ops: request.ops.map((part) => ({ ...part, path: callerPath(root, part.path) })) };
  return "path" in request ? { ...request, path: callerPath(root, request.path) } : request;
}
