/** `npm run campaign -- NAME [options]`: runs one long campaign. docs/internals/test-suites.md lists them. */
import { existsSync, readdirSync } from "node:fs";
import { script } from "../support/script.ts";
import type { Campaign } from "./runner.ts";
import { Runner } from "./runner.ts";

const moduleOf = (name: string): URL => new URL(`${name}/campaign.ts`, import.meta.url);
const names = readdirSync(import.meta.dirname).filter((name) => existsSync(moduleOf(name)));
const [name = "", ...args] = process.argv.slice(2);
if (!names.includes(name)) {
  console.error(`Usage: npm run campaign -- NAME [--help], where NAME is one of: ${names.join(", ")}`);
  process.exit(name === "--help" ? 0 : 2);
}

// Only one is loaded: the testing kit, which `recipes` uses, replaces Node's globals.
const { campaign } = (await import(moduleOf(name).href)) as { campaign: Campaign };
const command = campaign
  .options(script(name, campaign.about).name(`npm run campaign -- ${name}`))
  .parse(args, { from: "user" });
const runner = new Runner(name, command.opts<{ workers?: number }>().workers);
await campaign
  .run(command.opts(), runner, command.args)
  .then((checked) => runner.requireWork(checked))
  .catch((error: Error) => runner.fail(error.stack ?? error.message));
await runner.finish();
