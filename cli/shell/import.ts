/** The shell's `import`: previews what an export would add to the ensemble, and then adds it. It deletes no node. */
import { requirePath } from "../../core/client/paths.ts";
import { plural } from "../../sim/base/text.ts";
import { Importer } from "../export/apply.ts";
import type { Plan } from "../export/plan.ts";
import { COUNTER_STEPS_MAX, planImport } from "../export/plan.ts";
import { readExport } from "../export/read.ts";
import type { Arguments } from "./parse.ts";
import type { Command, CommandContext, Result } from "./types.ts";

const EXAMPLES = 3;

export const IMPORT: Command = {
  name: "import",
  usage: "[-y] [-overwrite] [-counters] file [path]",
  options: { y: "flag", overwrite: "flag", counters: "flag" },
  words: [1, 2],
  run: importFile,
};

async function importFile(context: CommandContext, { words, flags }: Arguments): Promise<Result> {
  const [file, path] = words as [string, string?];
  const [overwrites, advances] = [flags.has("overwrite"), flags.has("counters")];
  if (path !== undefined) requirePath(path);
  const exported = await readExport(file);
  const destination = path ?? exported.root;
  const plan = await planImport(context, exported, destination);
  const steps = plan.counters.reduce((sum, { wanted, next }) => sum + wanted - next, 0);
  const isEdited = exported.written !== exported.nodes.length;
  const lines = [
    `${file} has ${plural(exported.nodes.length, "node")} for ${destination}${isEdited ? `, and had ${exported.written} when it was written` : ""}.`,
    ...describePlan(plan, overwrites, advances),
  ];
  const preview = jsonOf(plan);
  const hasWork =
    plan.missing.length + plan.unfinished.length + (overwrites ? plan.differing.length : 0) + (advances ? steps : 0) >
    0;
  if (!hasWork)
    return { note: [...lines, "There is nothing to import."].join("\n"), json: { ...preview, imported: true } };
  context.inform(lines.join("\n"));
  if (!flags.has("y") && !(await context.confirm?.("Import?"))) {
    const note = "Nothing was changed. To import, repeat the command with -y.";
    return { note, json: { ...preview, imported: false }, failed: true };
  }

  const importer = new Importer(context, plan);
  try {
    await importer.createMissing();
    if (advances) await importer.advanceCounters();
    await importer.setAcls();
    if (overwrites) await importer.overwrite();
  } catch (error) {
    const acls = plan.guarded.size + plan.unfinished.length > 0 ? ", and to give the parents their final ACLs" : "";
    context.inform(`The import has stopped after ${plural(importer.created, "node")}. Repeat it to go on${acls}.`);
    throw error;
  }
  const { created, overwritten, overtaken, failures } = importer;
  const failed = failures.map(({ path, error }) => ({ path, error: error.code }));
  return {
    note: describeResult(importer).join("\n"),
    json: { ...preview, imported: true, created, overwritten: overwritten.size, overtaken: overtaken.size, failed },
    failed: failures.length > 0,
  };
}

function examplesOf(paths: readonly string[]): string {
  return `${paths.slice(0, EXAMPLES).join(", ")}${paths.length > EXAMPLES ? ", ..." : ""}`;
}

function describePlan(plan: Plan, overwrites: boolean, advances: boolean): string[] {
  const { missing, differing, unreadable, unfinished, guarded, counters } = plan;
  const row = (count: number, text: string): string[] => (count === 0 ? [] : [`  ${count} ${text}`]);
  const paths = (nodes: readonly { readonly path: string }[]): string => examplesOf(nodes.map(({ path }) => path));
  const fate = overwrites ? "will be OVERWRITTEN, unless ephemeral" : "will be kept (-overwrite replaces them)";
  const [counter] = counters;
  const sequence = advances
    ? "-counters advances each counter past the exported numbers."
    : "A sequential create may then fail with NODEEXISTS, or sort before older nodes. To prevent that, add -counters.";
  return [
    ...row(missing.length, `missing, and will be created: ${paths(missing)}`),
    ...row(plan.same, "already there, with the same data and ACL"),
    ...row(
      differing.length,
      `with other data or another ACL, which ${fate}: ${paths(differing.map(({ node }) => node))}`,
    ),
    ...row(
      unreadable.length,
      `whose data this client may not read, so that data will be kept (repeat the import once it may): ${examplesOf(unreadable)}`,
    ),
    ...row(unfinished.length, "left by an interrupted import, and will get their final ACL"),
    ...row(plan.ephemeral, "ephemeral, and cannot be imported: their clients must create them again"),
    ...row(
      plan.farCounters.length,
      `with a child whose number is over ${COUNTER_STEPS_MAX} ahead of the sequence counter, which stays behind: ${examplesOf(plan.farCounters)}`,
    ),
    ...row(plan.reserved, "in /zookeeper, and will be left out"),
    ...(missing.length === 0 ? [] : ["The created nodes get new versions, zxids and times."]),
    ...(guarded.size === 0
      ? []
      : [
          `Until the import ends, ${plural(guarded.size, "restricted parent")} will also admit this client's identity, or its IP address if it has none.`,
        ]),
    ...(counter === undefined
      ? []
      : [
          `The sequence counter of ${paths(counters)} will be behind its children: ${counter.path} has the number ${counter.wanted - 1}, and its next sequential node would get ${counter.next}. ${sequence}`,
        ]),
  ];
}

function jsonOf(plan: Plan): object {
  const { missing, same, differing, unreadable, ephemeral, reserved, counters } = plan;
  return {
    missing: missing.length,
    same,
    differing: differing.length,
    unreadable: unreadable.length,
    ephemeral,
    reserved,
    counters,
  };
}

function describeResult({ created, overwritten, overtaken, failures }: Importer): string[] {
  const codes = [...new Set(failures.map(({ error }) => error.code))];
  return [
    `Created ${plural(created, "node")}${overwritten.size === 0 ? "" : `, and overwrote ${overwritten.size}`}.`,
    ...(overtaken.size === 0 ? [] : [`Kept ${plural(overtaken.size, "node")} that had changed since the preview.`]),
    ...codes.map((code) => {
      const same = failures.filter(({ error }) => error.code === code);
      return `FAILED for ${plural(same.length, "node")}: ${examplesOf(same.map(({ path }) => path))} (${same[0]!.error.message})`;
    }),
  ];
}
