/**
 * `"preset": "vivarium"`: lets jest in CommonJS mode load Vivarium, its ESM-only dependencies, and fast-check 5. The bundled
 * dependencies are named too, for an installer that puts them beside Vivarium.
 */
const ESM_PACKAGES = "(vivarium|@noble/hashes|@exodus/bytes|encoding-sniffer|fast-check)";

module.exports = {
  transform: { [`/node_modules/${ESM_PACKAGES}/.+\\.js$`]: require.resolve("./transform.cjs") },
  transformIgnorePatterns: [`^(?!.*/node_modules/${ESM_PACKAGES}/).*/node_modules/`],
};
