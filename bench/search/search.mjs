import path from "node:path";
import { pathToFileURL } from "node:url";

/** The function that explores one seed, from a built checkout of this or an earlier commit. */
export async function loadSearch(checkout) {
  const file = path.resolve(checkout, "dist/sim/explore/explore-seed.js");
  return (await import(pathToFileURL(file))).exploreSeed;
}

export function cpuSeconds() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}
