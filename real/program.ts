import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";

/** The path of a built program of this folder. When tests run the TypeScript sources, it is in dist. */
export function programFile(name: string): string {
  const beside = fileURLToPath(new URL(`./${name}`, import.meta.url));
  return existsSync(beside) ? beside : fileURLToPath(new URL(`../dist/real/${name}`, import.meta.url));
}
