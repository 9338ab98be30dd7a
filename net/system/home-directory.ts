import os from "node:os";

/** Java's `user.home`. A container's user may have neither `HOME` nor an entry in /etc/passwd, and Java then says "?". */
export function homeDirectory(): string {
  try {
    return os.homedir();
  } catch {
    return "?";
  }
}
