import fs from "node:fs";

/** V8 reserves up to 10 GiB of address space for each WebAssembly memory, which under a limit would be taken from the tree. */
export function hasUnlimitedAddressSpace(): boolean {
  try {
    return /^Max address space +unlimited /m.test(fs.readFileSync("/proc/self/limits", "latin1"));
  } catch {
    return process.platform !== "linux";
  }
}
