/** The table of docs/runbooks/undo.md. Its kinds and actions are the import's own decisions for an example of each situation. */
import { decide, decideAdvance } from "../../cli/undo/decide.ts";
import { choicesWith, NODE, RECREATED } from "../cli/undo/inputs.ts";

const node =
  (live?, exported = {}, recalled = {}) =>
  (choices) =>
    decide({ node: NODE, isSequential: false, ...exported }, live && { ...RECREATED, ...live }, recalled, choices)[0];
const [WRITTEN, JOB] = [{ hasOtherData: true }, { isSequential: true }];

const SITUATIONS = [
  ["does not exist", node()],
  ["has other data", node(WRITTEN)],
  ["is a placeholder", node({ ...WRITTEN, version: 0, isBlank: true })],
  ["has another ACL", node({ hasOtherAcl: true })],
  ["has another ACL, and survived the deletion", node({ hasOtherAcl: true, isOriginal: true })],
  ["was ephemeral", node(undefined, { node: { ...NODE, mode: "ephemeral" } })],
  ["has a lower [counter](#sequential-nodes-and-versions)", (choices) => decideAdvance("counter", 1, false, choices)],
  ["is [displaced](#sequential-nodes-and-versions)", node(WRITTEN, JOB)],
  ["was consumed after [an import](#repeat-an-import)", node(undefined, JOB, { state: "consumed" })],
  ["may have been consumed", node(undefined, JOB, { state: "doubtful" })],
];
/** Of two flags with the same action, the table shows the first. */
const FLAGS = "data,acls,counters,counters -renumber,doubtful,overwrite,skip displaced,skip doubtful,skip missing";

export function importRows(): string[][] {
  return SITUATIONS.map(([situation, rowFor]) => {
    const [kind, byDefault] = rowFor(choicesWith("deletes", [])).split(" ");
    const others = new Map();
    for (const flags of FLAGS.split(",")) {
      const action = rowFor(choicesWith("deletes", flags.split(" -"))).split(" ")[1];
      if (action !== byDefault && !others.has(action)) others.set(action, `${action} with \`-${flags}\``);
    }
    return [situation, `\`${kind}\``, byDefault, [...others.values()].join(", ")];
  });
}
