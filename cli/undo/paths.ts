/** Paths, and the sequence numbers at their ends. */

const DIGITS = 10;

/** NaN if the path does not end with ten digits. */
export function sequenceOf(path: string): number {
  // Most names end otherwise, and this is called for each node.
  const first = path.charCodeAt(path.length - DIGITS);
  if (!(first >= 0x30 && first <= 0x39)) return NaN;
  const suffix = path.slice(-DIGITS);
  return /^\d{10}$/.test(suffix) ? Number(suffix) : NaN;
}

export function prefixOf(path: string): string {
  return path.slice(0, -DIGITS);
}

export function bySequence(a: { readonly path: string }, b: { readonly path: string }): number {
  return sequenceOf(a.path) - sequenceOf(b.path);
}

export function childPath(parent: string, name: string): string {
  return parent === "/" ? `/${name}` : `${parent}/${name}`;
}

/** The path on the server. A client without a chroot has the chroot "/". */
export function fullPath(chroot: string, path: string): string {
  return chroot === "/" ? path : path === "/" ? chroot : chroot + path;
}

export function namesOf(chroot: string, items: readonly (string | { path: string })[], most: number = 3): string {
  const names = items.slice(0, most).map((item) => fullPath(chroot, typeof item === "string" ? item : item.path));
  return `${names.join(", ")}${items.length > most ? ", ..." : ""}`;
}
