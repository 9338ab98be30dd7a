/** Path helpers (Curator: ZKPaths). */

export function childPath(parent: string, name: string): string {
  return parent === "/" ? `/${name}` : `${parent}/${name}`;
}

export function parentPath(path: string): string {
  return path.slice(0, Math.max(path.lastIndexOf("/"), 1));
}

export function nodeName(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}
