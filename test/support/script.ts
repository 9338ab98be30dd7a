/** Command-line parsing for the repository's npm scripts, with the same help and errors as `vivarium`. */
import { Command } from "commander";

/** Add options, then call `parse`. `name` is an npm script, or a file that has none. A usage error exits with 2. */
export function script(name: string, about: string): Command {
  return new Command(name.endsWith(".ts") ? `node ${name}` : `npm run ${name} --`)
    .description(about)
    .showHelpAfterError("(--help lists the options)")
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2));
}
