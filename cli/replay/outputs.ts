/** The files that `vivarium replay` writes. */
import { findScenario } from "../../scenarios/catalogue.ts";
import { HISTORY, junitReportOf, RUN_PAGE } from "../options/output-kinds.ts";
import type { Output } from "../options/output.ts";
import { isSameFile } from "../options/output.ts";
import { SAVED_SCENARIO, UPDATED_SCENARIO } from "../options/saved-scenario.ts";
import type { ReplayOptions } from "./options.ts";

/** `what` is the scenario, if there is only one. */
export function outputsOf(options: ReplayOptions, what?: string): Output[] {
  const isUpdate = what !== undefined && savesInPlace(what, options);
  return [
    { flag: "--save", file: options.save, kind: isUpdate ? UPDATED_SCENARIO : SAVED_SCENARIO },
    { flag: "--history", file: options.history, kind: HISTORY },
    { flag: "--html", file: options.html, kind: RUN_PAGE },
    { flag: "--junit", file: options.junit, kind: junitReportOf("replay") },
  ];
}

/** Whether `--save` names the file that is replayed. A seed or a name from the catalogue comes before such a file. */
function savesInPlace(what: string, { save }: ReplayOptions): boolean {
  if (save === undefined || /^\d+$/.test(what) || findScenario(what) !== undefined) return false;
  return isSameFile(what, save);
}
