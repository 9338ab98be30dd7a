/** Inputs for the decision about a node. */
import { IMPORT } from "../../../cli/shell/import.ts";
import { choicesFor } from "../../../cli/undo/choices.ts";

export const NODE = {
  path: "/a",
  data: Uint8Array.of(1),
  mode: "persistent",
  version: 1,
  counter: 1,
  acl: [],
  setTo: [{}],
  czxid: 1,
};
export const RECREATED = { version: 1, aversion: 0, hasOtherData: false, hasOtherAcl: false, isOriginal: false };

/** Undefined if the import refuses these flags. An item is a flag, or "skip" and one kind. */
export function choicesWith(source, items: readonly string[]) {
  const skipped = items.flatMap((item) => item.split(" ").slice(1)).join(",");
  const flags = new Set(items.filter((item) => IMPORT.options[item] === "flag"));
  try {
    return choicesFor(source, { flags, values: new Map(skipped ? [["skip", skipped]] : []), words: [] });
  } catch (error) {
    if (error.name !== "UsageError") throw error;
    return undefined;
  }
}
