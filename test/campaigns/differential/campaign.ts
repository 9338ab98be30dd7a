import { InvalidArgumentError, Option } from "commander";
import { whole } from "../../../cli/options/integer.ts";
import type { ServerKind } from "../../interop/support/servers.ts";
import type { Campaign, Checked, Runner } from "../runner.ts";
import { someOf } from "../runner.ts";
import type { Difference } from "./compare.ts";
import { type Outcome, randomEpisode, replay, type Target } from "./episode.ts";
import { EXPLAINED, NOT_SENT } from "./explained.ts";
import { OPERATION_NAMES, type Profile, PROFILES } from "./generate.ts";
import { nameOf } from "./ops.ts";
import { shrink } from "./shrink.ts";
import type { Step } from "./side.ts";

const EPISODE_OPS = 2500;
const STEPS_PRINTED = 20;
const KINDS: readonly ServerKind[] = ["apache", "vivarium"];

interface Options {
  readonly ops: number;
  readonly seed: number;
  readonly reference: ServerKind;
  readonly subject: ServerKind;
  readonly subjectConfig: Readonly<Record<string, string>>;
  readonly first: number;
  readonly shrinkMs: number;
  readonly profile?: string;
  readonly without?: readonly string[];
  readonly coverage?: true;
}

export const campaign: Campaign<Options> = {
  about: "plays random operations on two servers in lockstep, and shrinks the first unexplained differences",
  options: (command) =>
    command
      .option("--ops <n>", "operations altogether", whole(1), 100_000)
      .option("--seed <n>", "what they are drawn with", whole(0), 1)
      .addOption(new Option("--reference <kind>", "the one").choices(KINDS).default("apache"))
      .addOption(new Option("--subject <kind>", "the other").choices(KINDS).default("vivarium"))
      .option(
        "--subject-config <k=v>",
        "a line of zoo.cfg for that one only, to plant a difference; repeatable",
        lines,
        {},
      )
      .option("--first <n>", "stop after so many differences", whole(1), 3)
      .option("--shrink-ms <n>", "time to cut one difference down", whole(0), 60_000)
      .addOption(new Option("--profile <name>", "only episodes of this kind").choices(PROFILES.map(({ name }) => name)))
      .option(
        "--without <names>",
        'leave out these operations, or "null paths", to look behind a known difference',
        someOf([...OPERATION_NAMES, "null paths"]),
      )
      .option("--coverage", "print how often each operation gave each result")
      .action(({ without = [] }: Options) => {
        if (OPERATION_NAMES.every((name) => without.includes(name)))
          command.error("error: --without leaves no operation");
      }),
  run,
};

function lines(text: string, before: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  const at = text.indexOf("=");
  if (at < 1) throw new InvalidArgumentError("Write key=value, as in skipACL=yes.");
  return { ...before, [text.slice(0, at)]: text.slice(at + 1) };
}

async function run(options: Options, runner: Runner): Promise<Checked> {
  const { ops: opsWanted, seed: from, reference, subject, subjectConfig } = options;
  const profiles = PROFILES.filter(({ name }) => options.profile === undefined || name === options.profile);
  // Only public passwords can be compared with Apache's.
  const config = { secretSessionPasswords: "false" };
  const targets: readonly [Target, Target] = [
    { kind: reference, config },
    { kind: subject, config: { ...config, ...subjectConfig } },
  ];
  const without = new Set(options.without);
  const explained = new Map<string, number>();
  const coverage = new Map<string, number>();
  let ops = 0;
  let differences = 0;
  for (let episode = 0; ops < opsWanted && differences < options.first; episode++) {
    const profile = profiles[episode % profiles.length]!;
    const seed = from * 1_000_000 + episode;
    const outcome = await randomEpisode(targets, seed, profile, Math.min(EPISODE_OPS, opsWanted - ops), without);
    ops += outcome.ops;
    add(explained, outcome.explained);
    add(coverage, outcome.coverage);
    console.log(
      `episode ${episode} (${profile.name}): ${outcome.ops} operations, ${outcome.difference === undefined ? "no difference" : "DIFFERENT"}`,
    );
    if (outcome.difference === undefined) continue;
    differences += 1;
    runner.fail(`episode ${episode} differs:`);
    await report(targets, profile, outcome, options.shrinkMs);
  }
  for (const { name, reason } of EXPLAINED) {
    console.log(`explained: ${name}: ${explained.get(name) ?? 0} times (${reason})`);
  }
  for (const { what, reason } of NOT_SENT) console.log(`not sent: ${what} (${reason})`);
  if (options.coverage) for (const key of [...coverage.keys()].sort()) console.log(`  ${key}: ${coverage.get(key)}`);
  console.log(`${ops} operations, ${differences} unexplained differences`);
  return { operations: ops };
}

async function report(
  targets: readonly [Target, Target],
  profile: Profile,
  outcome: Outcome,
  shrinkMs: number,
): Promise<void> {
  print(outcome.difference!);
  let last = outcome.difference!;
  const deadline = Date.now() + shrinkMs;
  const short = await shrink(
    outcome.steps,
    async (steps) => {
      const again = await replay(targets, profile, steps);
      if (again.difference !== undefined) last = again.difference;
      return again.difference !== undefined;
    },
    deadline,
  );
  console.log(`  ${short.length} of ${outcome.steps.length} steps are enough:`);
  if (short.length > STEPS_PRINTED) console.log("    …");
  for (const step of short.slice(-STEPS_PRINTED)) console.log(`    ${stepText(step)}`);
  print(last);
}

function print(difference: Difference): void {
  console.log(`  connection ${difference.slot}`);
  for (const line of difference.before.slice(-5)) console.log(`    both:      ${line}`);
  console.log(`    reference: ${difference.reference ?? "(nothing)"}`);
  console.log(`    subject:   ${difference.subject ?? "(nothing)"}`);
}

function stepText(step: Step): string {
  if (step.kind !== "ops") return JSON.stringify(step);
  return `slot ${step.slot}: ${step.ops.map((op) => `${nameOf(op)} ${JSON.stringify(op)}`).join("; ")}`;
}

function add(to: Map<string, number>, from: ReadonlyMap<string, number>): void {
  for (const [key, count] of from) to.set(key, (to.get(key) ?? 0) + count);
}
