import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

interface Patch {
  readonly name: string;
  readonly edits: readonly { readonly file: string; readonly find: string; readonly replace: string }[];
}

const read = (file: string): string => readFileSync(new URL(`../../${file}`, import.meta.url), "utf8");
const PATCHES: Patch[] = ["bugs", "held-out"].flatMap((name) => JSON.parse(read(`bench/search/${name}.json`)));

test.each(PATCHES)("the planted-bug patch $name still applies to the built core", ({ edits }) => {
  const patched = new Map<string, string>();
  for (const { file, find, replace } of edits) {
    const parts = (patched.get(file) ?? read(`dist/${file}`)).split(find);
    expect(parts.length - 1, `occurrences in ${file} of: ${find}`).toBe(1);
    patched.set(file, parts.join(replace));
  }
});
