/** Makes the synchronous file operations below a directory fail, as a bad or full disk would. */
import fs from "node:fs";
import { onTestFinished, vi } from "vitest";

const CALLS =
  "access close fstat fsync ftruncate mkdir open read readFile readdir realpath stat statfs unlink write writeFile";

/** `errorOf` sees each call until the test ends, and returns an error code to fail it. */
export function failCalls(root: string, errorOf: (call: string, file: string) => string | undefined): void {
  const files = new Map<number, string>();
  for (const syscall of CALLS.split(" ")) {
    const real = fs[`${syscall}Sync`];
    const spy = vi.spyOn(fs, `${syscall}Sync`).mockImplementation((target, ...rest) => {
      const file = files.get(target) ?? String(target);
      const code = file.startsWith(root) ? errorOf(syscall, file) : undefined;
      if (syscall === "close") files.delete(target);
      // A close that fails still frees the descriptor.
      const result = code === undefined || syscall === "close" ? real(target, ...rest) : undefined;
      if (code !== undefined) throw Object.assign(new Error(`${code}: ${syscall} '${file}'`), { code, syscall });
      if (syscall === "open") files.set(result, file);
      return result;
    });
    onTestFinished(() => spy.mockRestore());
  }
}
