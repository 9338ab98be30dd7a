/** Words the warnings for the failures that an outage has excused. findings/excuses.ts decides which those are. */
import type { Runner } from "../world/runner.ts";
import { TEST } from "../process/simulated-process.ts";
import { isBug, isError, reportsLoss } from "../base/errors.ts";
import { wordingOf } from "../base/violation.ts";
import type { Excuse, Failure } from "../findings/excuses.ts";
import { placeIn } from "../runtime/origin.ts";
import { entryFor, quoteOf } from "../warnings/answers.ts";
import { excerptOf, inOneLine } from "../warnings/excerpt.ts";
import type { Facts, Quotes, Warning } from "../warnings/warning.ts";
import { warning } from "../warnings/warning.ts";
import { reportDroppedAssertions } from "./dropped-assertions.ts";

/** Call it at the end of a run. */
export function reportExcused(runner: Runner): void {
  const { failure, coverage } = runner;
  for (const condition of runner.excusedConditions.values()) coverage.warnings.add(undecided(runner, condition));
  if (failure?.excuse === undefined) return;
  coverage.warnings.add(warningFor(runner, failure, failure.excuse));
  reportDroppedAssertions(runner);
}

function warningFor(runner: Runner, failure: Failure, excuse: Excuse): Warning {
  if (excuse.kind === "undecided") return undecided(runner, failure);
  const key = `${runner.supervisorOf(excuse.process).role} gave up`;
  const facts = factsOfGivingUp(runner, failure);
  if (excuse.kind === "gave up") {
    const report = reportsLoss(failure.violation.error) ? undefined : "world.reportViolation(name, message)";
    return warning("gave-up", { ...facts, report }, key);
  }
  const timer = `${excuse.timer.passes} in ${excuse.timer.process}`;
  return warning("gave-up-at-timeout", { ...facts, timer }, key);
}

function factsOfGivingUp(runner: Runner, { violation, source }: Failure): Facts<"gave-up"> {
  const process = source.kind === "process" ? runner.supervisorOf(source.actor.name).process : undefined;
  const lacksRestart = process !== undefined && process.name !== TEST && process.options.restartAfter === undefined;
  return {
    name: process?.name ?? `The check "${violation.property}"`,
    error: violation.what,
    ended: describeEnd(runner),
    restartAfter: lacksRestart && !isBug(violation.error) ? "restartAfter" : undefined,
    faultPeriod: runner.coverage.timing.period.isExplicit ? "a shorter faultPeriod" : "faultPeriod",
    report: undefined,
  };
}

function describeEnd({ failure }: Runner): string {
  return failure?.excuse === undefined ? "went on" : "ended without its final checks";
}

interface Described {
  readonly failure: string;
  readonly subject: string;
  readonly key: string;
  readonly quotes: Quotes;
}

function undecided(runner: Runner, failure: Failure): Warning {
  const { source, violation } = failure;
  const { property, what, at } = violation;
  const place = placeOf(failure);
  const { key, quotes, ...facts } =
    source.kind === "process" ? describeProcess(source.actor.name, what, place) : describeCheck(failure);
  return {
    ...warning("undecided", { ...facts, place, ended: describeEnd(runner) }, `undecided ${key}`),
    quotes,
    stop: { property, what, at },
  };
}

function describeProcess(name: string, what: string, place: string | undefined): Described {
  const failure = excerptOf(what);
  const subject = name === TEST ? "The body" : name;
  const quotes = { narrow: quoteOf(`Undecided: ${failure}`), wide: entryFor([`${subject} failed in a long outage`]) };
  return { failure, subject, key: place ?? name, quotes };
}

function describeCheck({ violation }: Failure): Described {
  const { invariant, what } = wordingOf(violation);
  const name = inOneLine(invariant);
  const quote = entryFor([`Undecided: ${name}:`]);
  const quotes = { narrow: quote, wide: quote };
  return { failure: `${name}: ${excerptOf(what)}`, subject: "This check", key: `check ${name}`, quotes };
}

/** Where the error was thrown, or else where the condition was declared. */
function placeOf({ violation: { error }, source }: Failure): string | undefined {
  const thrown = isError(error) ? error.stack : undefined;
  const declared = source.kind === "condition" ? source.declared?.stack : undefined;
  return placeIn(thrown ?? "") ?? placeIn(declared ?? "");
}
