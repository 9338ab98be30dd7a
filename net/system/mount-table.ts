/** Reads what is mounted, from Linux's mountinfo, and what should be, from /etc/fstab. */
import fs from "node:fs";
import { readBounded } from "./read-file.ts";

export const FSTAB = "/etc/fstab";

export interface Mount {
  readonly id: string;
  /** The id of the mount that has the mount point. */
  readonly parent: string;
  readonly device: string;
  /** The directory of the device that is mounted. */
  readonly root: string;
  readonly point: string;
  readonly type: string;
}

export interface FstabEntry {
  /** From 1. */
  readonly line: number;
  readonly point: string;
  readonly type: string;
  /** The source of a bind mount. */
  readonly bound: string | undefined;
}

/** Empty without /proc. */
export function readMountInfo(): string {
  try {
    return fs.readFileSync("/proc/self/mountinfo").toString();
  } catch {
    return "";
  }
}

/** Empty if it is missing or cannot be read. */
export function readFstab(): string {
  try {
    return readBounded(FSTAB).toString();
  } catch {
    return "";
  }
}

export function parseMountInfo(text: string): Mount[] {
  return text.split("\n").flatMap((line) => {
    const fields = line.split(" ").map(unescaped);
    const [id = "", parent = "", device = "", root = "", point] = fields;
    return point === undefined ? [] : [{ id, parent, device, root, point, type: fields[fields.indexOf("-") + 1]! }];
  });
}

/** The file systems that a boot mounts. It leaves out `noauto`, swap, and lines that `mount` cannot read. */
export function parseFstab(text: string): FstabEntry[] {
  return text.split("\n").flatMap((line, i) => {
    // `trim` also removes a carriage return and a byte order mark.
    const fields = line.replace(/(^|\s)#.*/s, "").trim();
    const [source = "", point = "", type, list = "", ...numbers] = fields.split(/[ \t]+/).map(unescaped);
    const options = list.split(",");
    if (type === undefined || !point.startsWith("/") || !numbers.slice(0, 2).every((one) => /^-?\d+$/.test(one)))
      return [];
    if (type === "swap" || type === "ignore" || options.includes("noauto")) return [];
    const isBind = source.startsWith("/") && [type, ...options].some((one) => one === "bind" || one === "rbind");
    return [{ line: i + 1, point, type, bound: isBind ? source : undefined }];
  });
}

/** Both files may write a byte in octal, such as `\040` for a space. */
function unescaped(field: string): string {
  return field.replaceAll(/(\\[0-3][0-7]{2})+/g, (escapes) => {
    const codes = escapes.split("\\").slice(1);
    return Buffer.from(codes.map((code) => Number.parseInt(code, 8))).toString();
  });
}
