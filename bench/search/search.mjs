import path from "node:path";
import { pathToFileURL } from "node:url";

export function loadModule(checkout, file) {
  return import(pathToFileURL(path.resolve(checkout, "dist", file)));
}

/** The function that explores one seed, from a built checkout of this or an earlier commit. */
export async function loadSearch(checkout) {
  return (await loadModule(checkout, "sim/explore/explore-seed.js")).exploreSeed;
}

export function cpuSeconds() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}
