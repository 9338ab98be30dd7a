/** The shell's `import`: previews what an export would add to the ensemble, and then adds it. */
import { requirePath } from "../../core/client/paths.ts";
import { plural } from "../../sim/base/text.ts";
import { applyPlan } from "../undo/apply.ts";
import { choicesFor, choicesOf } from "../undo/choices.ts";
import { Journal } from "../undo/journal.ts";
import type { Import } from "../undo/outcome.ts";
import { Outcome } from "../undo/outcome.ts";
import { fullPath, namesOf } from "../undo/paths.ts";
import { Plan } from "../undo/plan.ts";
import { planImport } from "../undo/planning.ts";
import { Preview } from "../undo/preview.ts";
import type { Export } from "../undo/read.ts";
import { readExport } from "../undo/read.ts";
import type { Row } from "../undo/table.ts";
import { KEPT } from "../undo/table.ts";
import type { Arguments } from "./parse.ts";
import type { Command, CommandContext, Result } from "./types.ts";
import { CommandError } from "./types.ts";

/** In the last lines, for each cause. */
const NAMED = 100;

export const IMPORT: Command = {
  name: "import",
  usage:
    "[-y] [-list] [-counters] [-renumber] [-append] [-doubtful] [-versions] [-acls] [-data] [-overwrite] [-skip kinds] [-limit steps] file [path]",
  options: {
    y: "flag",
    list: "flag",
    counters: "flag",
    renumber: "flag",
    append: "flag",
    doubtful: "flag",
    versions: "flag",
    acls: "flag",
    data: "flag",
    overwrite: "flag",
    skip: "value",
    limit: "value",
  },
  words: [1, 2],
  run: importFile,
};

async function importFile(context: CommandContext, call: Arguments): Promise<Result> {
  const [file, path] = call.words as [string, string?];
  const { chroot } = context.zk;
  const renumbers = choicesOf(call).displaced === "renumber";
  if (path !== undefined) requirePath(path);
  const lists = call.flags.has("list");
  // A JSON result is built in memory, and a node that gets another path is copied.
  const ofResult = context.print === undefined ? (lists ? 2 : 0.5) : 0;
  const ofCopies = (path === undefined ? 0 : 0.5) + (renumbers ? 1.5 : 0);
  const exported = await readExport(file, 1 + ofResult + ofCopies);
  const choices = choicesFor(exported.source, call);
  const destination = path ?? exported.root;
  // Without -renumber, a script may import the same file many times to bring deleted nodes back.
  const journal = new Journal(context, file, renumbers);
  await journal.load();
  const [plan, outcome] = [new Plan(choices), new Outcome()];
  const run = { zk: context.zk, signal: context.signal, journal, plan, outcome };
  await planImport(run, exported, destination);
  const preview = new Preview(run);
  const lacksCounters =
    choices.source !== "acls" &&
    exported.nodes.some(({ counter, czxid }) => counter === undefined || czxid === undefined);
  if (lists && context.print !== undefined) for (const line of preview.list()) context.print(line);
  const json = {
    ...preview.json(),
    inexact: exported.isInexact,
    lacksCounters,
    ...(lists && context.print === undefined && { plan: [...preview.entries()] }),
  };
  const lines = [headline(file, exported, fullPath(chroot, destination)), ...preview.summary()];
  if (exported.isInexact) lines.push("Warning: this export is INEXACT. It may lack writes, or mix several states.");
  if (lacksCounters)
    lines.push(
      "Warning: this export lacks sequence counters or czxids, as those of 0.5.0 do. So -counters goes only past the numbers in its names, and displaced nodes are not recognized. If you can, export again.",
    );
  if (plan.of("consumed skip").length > 0)
    lines.push(
      `The earlier import is recorded in ${journal.file.name}. If the application must get all of those deleted nodes again, remove that file.`,
    );
  context.inform(lines.join("\n"));
  const questions = preview.questions();
  if (questions.length > 0) {
    const note = [...questions, `Nothing was changed.${lists ? "" : " To see the whole plan, add -list."}`].join("\n");
    return { note, json: { ...json, imported: false }, failed: true };
  }
  const { hasWork } = preview;
  if (hasWork && !call.flags.has("y") && !(await context.confirm?.("Import?"))) {
    const note = `Nothing was changed. To import, repeat the command with -y.${lists ? "" : " To see the whole plan, add -list."}`;
    return { note, json: { ...json, imported: false }, failed: true };
  }

  if (hasWork && choices.creates) openJournal(context, plan, journal);
  try {
    // Without work, this only collects what stays undone.
    await applyPlan(run);
    const isPreview = !hasWork && !call.flags.has("y");
    if (outcome.failed.length === 0 && choices.creates && !isPreview) journal.finish();
  } catch (error) {
    const acls =
      plan.guarded.size + plan.of("unfinished finish", "acl replace").length > 0
        ? ", and to give the nodes their final ACLs"
        : "";
    context.inform(
      `The import has stopped after ${plural(outcome.created, "node")}. Repeat it to go on${acls}. Use this same file, and keep the application stopped until then if you can.`,
    );
    throw error;
  } finally {
    journal.file.close();
  }
  const { created, overwritten, overtaken, renumbered, advanced, failed } = outcome;
  const idle = failed.length === 0 ? "There is nothing to import." : "Nothing was changed.";
  return {
    note: [
      ...(hasWork ? describeWrites(run) : [idle]),
      ...describeKept(run),
      ...describeFailures(outcome, chroot),
    ].join("\n"),
    json: {
      ...json,
      imported: true,
      created,
      overwritten: overwritten.size,
      overtaken: overtaken.size,
      renumbered,
      appended: outcome.appended,
      advanced,
      failed,
    },
    failed: failed.length > 0,
  };
}

function openJournal(context: CommandContext, plan: Plan, { file }: Journal): void {
  const isNeeded =
    file.hasWaiting || plan.of("displaced renumber", "missing create").some((node) => plan.isSequential(node));
  const obstacle = isNeeded ? file.open() : undefined;
  if (obstacle === undefined) return;
  const problem = `the import cannot keep its journal in ${file.name} (${obstacle})`;
  if (plan.choices.displaced === "renumber")
    throw new CommandError(
      `Nothing was changed, because ${problem}. Copy the export to a directory that you can write, with its journal if that is intact. Without the journal, nodes that clients have consumed since an earlier import come back again`,
    );
  context.inform(`Warning: ${problem}. If you repeat it, the nodes that clients have consumed come back again.`);
}

function headline(file: string, { nodes, written }: Export, destination: string): string {
  const edited = written === nodes.length ? "" : `, and had ${written} when it was written`;
  return `${file} has ${plural(nodes.length, "node")} for ${destination}${edited}.`;
}

function describeWrites({ zk: { chroot }, plan, outcome }: Import): string[] {
  const { created, overwritten, renumbered, appended, advanced } = outcome;
  if (plan.choices.source === "acls") return [`Restored the ACL of ${plural(overwritten.size, "node")}.`];
  const lines = [
    `Created ${plural(created, "node")}${overwritten.size === 0 ? "" : `, and overwrote ${overwritten.size}`}.`,
  ];
  const copies = renumbered.map(({ to }) => to);
  if (copies.length > 0)
    lines.push(`Renumbered ${plural(copies.length, "displaced node")}, as ${namesOf(chroot, copies)}`);
  if (appended > 0) lines.push(`Moved ${plural(appended, "newer node")} behind the restored ones.`);
  if (advanced.counters > 0) lines.push(`Advanced ${plural(advanced.counters, "sequence counter")}.`);
  if (advanced.versions > 0) lines.push(`Advanced ${plural(advanced.versions, "version")}.`);
  return lines;
}

function describeKept({ zk, plan, outcome }: Import): string[] {
  const overtaken = "that had changed since the preview. A new preview shows the choices";
  // The advice must not lead to exported data in a node that more clients may read than before.
  const isWider = plan.of("acl keep").some((node) => plan.live.get(node)!.hasMoreReaders);
  const groups = Object.entries(KEPT).map(([row, why]) => ({
    why: row === "data keep" && isWider ? `${why} -acls` : why,
    paths: plan.of(row as Row).map(({ path }) => path),
  }));
  return [{ why: overtaken, paths: [...outcome.overtaken] }, ...groups]
    .filter(({ paths }) => paths.length > 0)
    .map(({ why, paths }) => {
      const more = paths.length > NAMED ? " A preview with -list names them all." : "";
      return `${plan.choices.source === "acls" ? "Skipped" : "Kept"} ${plural(paths.length, "node")} (${namesOf(zk.chroot, paths, NAMED)}) ${why}.${more}`;
    });
}

function describeFailures({ failed, messages }: Outcome, chroot: string): string[] {
  return Array.from(
    Map.groupBy(failed, ({ kind, error }) => `${kind} ${error}`),
    ([cause, same]) => {
      const more = same.length > NAMED ? " With --json, the shell names them all." : "";
      return `FAILED for ${plural(same.length, same[0]!.kind)}: ${namesOf(chroot, same, NAMED)} (${messages.get(cause)!})${more}`;
    },
  );
}
