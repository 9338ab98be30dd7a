import fs from "node:fs";
import path from "node:path";
import { InvalidArgumentError } from "commander";

/** Parses the value of `--against`. */
export function builtCheckout(checkout: string): string {
  if (checkout !== "" && fs.existsSync(path.join(checkout, "dist/cli/main.js"))) return checkout;
  throw new InvalidArgumentError(`${checkout} is not a built checkout: it has no dist/cli/main.js.`);
}
