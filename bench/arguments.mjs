// Argument checks for the benchmarks that are written in JavaScript. A usage error is one line, and exits with 2.
import { existsSync } from "node:fs";
import path from "node:path";

/** @returns {never} */
export function refuse(message) {
  console.error(message);
  process.exit(2);
}

export function builtCheckout(directory) {
  if (directory !== "" && existsSync(path.join(directory, "dist/cli/main.js"))) return directory;
  return refuse(`${directory || '""'} is not a built checkout: it has no dist/cli/main.js`);
}

export function count(name, text) {
  return /^[1-9]\d*$/.test(text) ? Number(text) : refuse(`${name} must be a whole number, 1 or more, not "${text}"`);
}

export function positive(name, text) {
  return Number(text) > 0 ? Number(text) : refuse(`${name} must be a positive number, not "${text}"`);
}
