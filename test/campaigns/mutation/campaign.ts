/** The sweep of guards, an audit before a release. sweep/ has its parts. */
import type { Campaign } from "../runner.ts";
import { workersOption } from "../runner.ts";
import type { SweepOptions } from "./sweep/command.ts";
import { runSweep, sweepOptions } from "./sweep/command.ts";

export const campaign: Campaign<SweepOptions> = {
  about: "removes each guard of core in turn, and looks for a test that then fails",
  options: (command) => sweepOptions(command).addOption(workersOption()),
  run: runSweep,
};
