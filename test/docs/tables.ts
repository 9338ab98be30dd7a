/** Generates the tables of the docs from the code. */
import { withLinksFrom } from "./pages.ts";
import { COMMAND_PARTS } from "./parts/commands.ts";
import { RUNBOOK_PARTS } from "./parts/runbooks.ts";
import { SERVER_PARTS } from "./parts/server.ts";
import { SIMULATOR_PARTS } from "./parts/simulator.ts";
import { TESTING_PARTS } from "./parts/testing.ts";

const PARTS = { ...COMMAND_PARTS, ...RUNBOOK_PARTS, ...SERVER_PARTS, ...SIMULATOR_PARTS, ...TESTING_PARTS };

/** `page` with every part between `<!-- begin NAME … -->` and `<!-- end NAME -->` printed anew. */
export function withTables(page: string, file: string): string {
  let result = page;
  for (const name of partsOf(page)) {
    const begin = result.indexOf(`<!-- begin ${name}:`);
    const end = result.indexOf(`<!-- end ${name} -->`);
    const print = PARTS[name];
    if (end < begin || print === undefined) throw new Error(`there is no part "${name}", or it has no end`);
    const head = result.slice(0, result.indexOf("\n", begin) + 1);
    const part = `<!-- prettier-ignore-start -->\n\n${withLinksFrom(file, print())}\n\n<!-- prettier-ignore-end -->\n\n`;
    result = head + part + result.slice(end);
  }
  return result;
}

export function partsOf(page: string): string[] {
  return Array.from(page.matchAll(/<!-- begin ([^:]+):/g), ([, name]) => name!);
}
export const PART_NAMES: readonly string[] = Object.keys(PARTS);
