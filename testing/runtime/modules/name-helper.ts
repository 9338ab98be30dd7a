/**
 * esbuild's `keepNames` adds a helper to its output, as a variable. In an import cycle, a function may be called before its
 * module has set that variable. So the helper becomes a declaration. esbuild has no option for that.
 */
import type * as Esbuild from "esbuild";

type Compiler = Pick<typeof Esbuild, "transformSync" | "version">;

/** The helper comes before the user's code, and so before any template literal. */
const HELPER = /^([^`]*?\n)var (__name\d*) = \(target, value\) => __defProp\d*\(target, "name", .*;/;
const HOISTED =
  '$1function $2(target, value) { return ({}).constructor.defineProperty(target, "name", { value, configurable: true }); }';
const recognized = new WeakSet<Compiler>();

/** `code` is the output of `esbuild`, and may have no helper. Throws if that version writes its helper in another form. */
export function hoistNameHelper(code: string, esbuild: Compiler): string {
  if (!recognized.has(esbuild)) {
    const sample = esbuild.transformSync("function sample() {}", { keepNames: true });
    if (!HELPER.test(sample.code))
      throw new Error(
        `The testing kit does not support esbuild ${esbuild.version}, whose helper for keepNames has changed. Install the lowest version of esbuild that Vivarium's package.json allows.`,
      );
    recognized.add(esbuild);
  }
  return code.replace(HELPER, HOISTED);
}
