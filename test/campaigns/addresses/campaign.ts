/**
 * Runs three members whose calls do not come from their listed addresses, each in a network namespace: behind NAT, with
 * a name that resolves late, and with a new address under an old name. Each must be admitted without an operator, and
 * keep its id protected.
 */
import { requireNamespaces, runIsolated } from "../network/isolated.ts";
import { type Campaign, onlyOption } from "../runner.ts";
import { CASES } from "./cases.ts";

export const campaign: Campaign<{ only: string[] }> = {
  about: "checks that members are admitted behind NAT, with late names and with new addresses",
  options: (command) => command.addOption(onlyOption(Object.keys(CASES))),
  async run({ only }, runner) {
    await requireNamespaces("nft", "dnsmasq");
    let cases = 0;
    for (const name of only) {
      try {
        console.log(`${name}: ${await runIsolated<string>(new URL("cases.ts", import.meta.url), name)}`);
        cases++;
      } catch (error) {
        runner.fail(`${name}: ${(error as Error).message}`);
      }
    }
    return { cases };
  },
};
