import { allowsProbes, clientsOf, DONE_WITHIN, HEAL_TIME_MAX, LIBRARY_OPTIONS, serversOf } from "./scenario.ts";
import { problemsOfSteps, PROCEDURE_FAULTS } from "./procedure.ts";
import type { Procedure } from "./procedure.ts";
import { SERVER_ROLES } from "../faults/roles.ts";
import type { Scenario } from "./scenario.ts";
import { hostsOf } from "../faults/table.ts";
import { hostsOfWhen } from "../faults/when.ts";
import { whyNotInLibrary } from "../workload/library/operations.ts";
import { endsOwnConnection } from "../workload/misbehaviours.ts";
import { earliestEndOf } from "../workload/recipes.ts";
import { serverIdMax } from "./server-ids.ts";
import { spanOf } from "./unroll.ts";
import type { EventExpectation } from "./expectations.ts";
import { asksToWatch } from "../workload/watches.ts";

/** Each client is a simulated host; the limit is that of `observers`. */
const STANDALONE_PHASES = ["aftermath", "load"];
const CLIENTS_MAX = 10_000;

/** Problems that the schema cannot find, because they involve several fields. */
export function* problemsOf(scenario: Scenario): Iterable<string> {
  const { clients, faults, calmAt } = scenario;
  if (clients.length > CLIENTS_MAX) yield `clients: expected ${CLIENTS_MAX} clients at most, not ${clients.length}`;
  const servers = serversOf(scenario);
  if (scenario.standalone === true && servers.length > 1) yield 'standalone: expected "voters": 1 and no observers';
  if (scenario.procedure !== undefined) yield* problemsOfProcedure(scenario, scenario.procedure);
  const { firstId = 1 } = scenario;
  const lastId = firstId + servers.length - 1;
  if (firstId !== 1 && (scenario.standalone === true || (scenario.procedure ?? scenario.probes) !== undefined))
    yield 'firstId: cannot be combined with "standalone", "procedure" or "probes"';
  if (firstId !== 1 && lastId > serverIdMax(scenario))
    yield `firstId: the last server would have the id ${lastId}; expected ${serverIdMax(scenario)} at most`;
  for (const key of ["weights", "groups"] as const)
    if (scenario[key] !== undefined && scenario.config.reconfigEnabled === true)
      yield `${key}: cannot be combined with reconfigEnabled`;
  if (servers.slice(0, scenario.voters).every((_, i) => scenario.weights?.[i] === 0))
    yield "weights: expected a voter with a weight above 0";
  if (scenario.probes !== undefined && !allowsProbes(scenario))
    yield "probes: cannot be combined with connectionTokens, or with settings that refuse or delay clients";
  const isAlone = scenario.standalone === true;
  if (isAlone && scenario.phases !== undefined && !STANDALONE_PHASES.includes(scenario.phases.join()))
    yield 'phases: a standalone server has none but "aftermath" or "load"';
  const needsService = [
    scenario.phases?.find((name) => name !== "quorum" && name !== "answers" && name !== "load"),
    scenario.probes?.[0],
    scenario.trouble,
  ].some((one) => one !== undefined);
  if (needsService && !isAlone && scenario.phases?.includes("service") === false)
    yield 'phases: the later phases, "probes" and "trouble" need "service"; add it to the list';
  const allHosts = [...servers, ...clientsOf(scenario)];
  const roles = scenario.standalone === true ? ["servers"] : SERVER_ROLES;
  const unknownHosts = (names: readonly string[], where: string, hosts: readonly string[]): string[] =>
    names.flatMap((name) =>
      hosts.includes(name) ? [] : [`${where}: there is no ${name}; there are ${hosts.join(", ")}`],
    );
  for (const [i, { when, fault, repeat }] of faults.entries()) {
    const role = hostsOfWhen(when).find((name) => SERVER_ROLES.includes(name));
    if (role !== undefined) yield `faults.${i}.when: a trigger names a host; only the fault can name the role ${role}`;
    yield* unknownHosts(hostsOf(faults[i]!), `faults.${i}`, [...allHosts, ...roles]);
    if (fault.kind === "twin" && (fault.id < firstId || fault.id > lastId)) {
      yield `faults.${i}.fault.id: no server has the id ${fault.id}; expected ${firstId} to ${lastId}`;
    }
    if ("at" in when && when.at >= calmAt) {
      yield `faults.${i}.when.at: all faults heal at ${calmAt} ms; use an earlier time or a later "calmAt"`;
    } else if ("at" in when && when.at + spanOf(repeat) >= calmAt) {
      yield `faults.${i}.repeat: the last repetition is at ${when.at + spanOf(repeat)} ms, but all faults heal at ${calmAt} ms; use a later "calmAt"`;
    }
    if ("logs" in when)
      yield `faults.${i}.when.logs: clients of scenarios log nothing; processes of vivarium/testing do`;
  }
  const last = calmAt + DONE_WITHIN;
  for (const [i, client] of clients.entries()) {
    const { steps, plays, library = false, readOnly = false, chroot, retry = false, dialect } = client;
    if (steps.length > 0 && plays !== undefined) yield `clients.${i}: expected either steps or a recipe that it plays`;
    if (plays !== undefined && earliestEndOf(plays) > calmAt + HEAL_TIME_MAX)
      yield `clients.${i}.plays: a recipe must end within a day after "calmAt"; lower "from", "times" or "holds"`;
    if (readOnly && chroot !== undefined) yield `clients.${i}: "readOnly" cannot be combined with "chroot"`;
    if (retry && plays !== undefined)
      yield `clients.${i}: "retry" cannot be combined with "plays"; a recipe retries by itself`;
    if (library && dialect !== undefined) yield `clients.${i}: "library" cannot be combined with "dialect"`;
    for (const key of LIBRARY_OPTIONS)
      if (!library && client[key] !== undefined) yield `clients.${i}: "${key}" needs "library"`;
    if (readOnly && dialect?.omitsReadOnly === true)
      yield `clients.${i}: "readOnly" cannot be combined with "omitsReadOnly"`;
    for (const [k, step] of steps.entries()) {
      const where = `clients.${i}.steps.${k}`;
      const refusal = library ? whyNotInLibrary(step) : undefined;
      if (refusal !== undefined) yield `${where}: ${refusal}; change the step, or remove "library"`;
      if (!library && step.op === "removeWatches" && step.oldest === true) yield `${where}: "oldest" needs "library"`;
      if (step.op === "misbehave" && step.own === true && !endsOwnConnection(step.how))
        yield `${where}: "${step.how}" needs a connection of its own; remove "own"`;
      if (step.op === "reconnect" && step.to !== undefined) yield* unknownHosts([step.to], where, servers);
      if ((step.within ?? Infinity) <= (step.notWithin ?? -1)) yield `${where}: "within" must be more than "notWithin"`;
      if (step.at <= last && step.at + spanOf(step.repeat) > last)
        yield `${where}.repeat: the last repetition is at ${step.at + spanOf(step.repeat)} ms, but clients must finish by ${last} ms; use a later "calmAt"`;
      if (step.at > last)
        yield `${where}.at: clients must finish by ${last} ms; use an earlier time or a later "calmAt"`;
    }
  }
  yield* problemsOfExpectations(scenario);
}

/** Refuses the expectations that cannot be checked, and those that could never fail. */
function* problemsOfExpectations({ expect = [], clients, calmAt, standalone, procedure }: Scenario): Iterable<string> {
  const last = calmAt + DONE_WITHIN;
  function* ofTimes(where: string, { at = 0, until }: EventExpectation): Iterable<string> {
    if (until !== undefined && until <= at) yield `${where}.until: expected a time after ${at} ms`;
    if ((until ?? at) > last)
      yield `${where}: expectations must end by ${last} ms; use an earlier time or a later "calmAt"`;
  }
  if (expect.length > 0 && standalone === true) yield "expect: a standalone server has no leader";
  if (expect.length > 0 && procedure !== undefined)
    yield 'expect: cannot be combined with "procedure"; use the step "awaitLeader"';
  for (const [i, one] of expect.entries()) {
    yield* ofTimes(`expect.${i}`, one);
    if (one.leader === "same" && one.until === undefined) yield `expect.${i}: "same" needs "until"`;
  }
  for (const [i, client] of clients.entries()) {
    let earliest = 0;
    for (const [k, { at, notWithin = Infinity }] of client.steps.entries()) {
      earliest = Math.max(earliest, at);
      if (at + notWithin <= earliest)
        yield `clients.${i}.steps.${k}.notWithin: always holds, because it ends at ${at + notWithin} ms, and the client does not reach this step before ${earliest} ms`;
    }
    for (const [k, one] of (client.expect ?? []).entries()) {
      const [where, { gets, misses = [] }] = [`clients.${i}.expect.${k}`, one];
      yield* ofTimes(where, one);
      if (gets === undefined && misses.length === 0) yield `${where}: expected "gets", or an event in "misses"`;
      for (const { path } of client.plays === undefined ? misses : [])
        if (!client.steps.some((step) => asksToWatch(step, path)))
          yield `${where}.misses: no step of this client watches ${path}`;
    }
  }
}

function* problemsOfProcedure(scenario: Scenario, procedure: Procedure): Iterable<string> {
  const keys = ["standalone", "phases", "trouble", "probes", "weights", "groups", "quorumSasl", "observers"] as const;
  const other = scenario.clients.length > 0 ? "clients" : keys.find((key) => Boolean(scenario[key]));
  if (other !== undefined) yield `procedure: cannot be combined with "${other}"`;
  const { reconfigEnabled = false, skipAcl = false } = scenario.config;
  if (procedure.steps.some(({ op }) => op === "reconfig") && !(reconfigEnabled && skipAcl))
    yield 'procedure: "reconfig" needs the settings reconfigEnabled and skipAcl';
  for (const [i, { fault }] of scenario.faults.entries()) {
    if (!PROCEDURE_FAULTS.includes(fault.kind) || ("host" in fault && fault.host.startsWith("client")))
      yield `faults.${i}: a procedure takes only these faults, of servers: ${PROCEDURE_FAULTS.join(", ")}`;
  }
  yield* problemsOfSteps(procedure, serversOf(scenario));
}
