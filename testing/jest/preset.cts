/** `"preset": "vivarium"`: lets jest in CommonJS mode load Vivarium, its one ESM-only dependency, and fast-check 5. */
const ESM_PACKAGES = "(vivarium|@noble/hashes|fast-check)";

module.exports = {
  transform: { [`/node_modules/${ESM_PACKAGES}/.+\\.js$`]: require.resolve("./transform.cjs") },
  transformIgnorePatterns: [`^(?!.*/node_modules/${ESM_PACKAGES}/).*/node_modules/`],
};
