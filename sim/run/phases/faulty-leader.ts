/**
 * The phase for a scenario's `trouble` field (L3). The leader stays faulty, with as many other servers as a quorum can
 * spare. The healthy servers restart, and must elect a leader and keep it. With faulty links any server may be
 * affected, and any quorum may lead.
 */
import { faultsOf, TROUBLE_TAKES, chooseFaulty } from "../../scenario/troubles.ts";
import type { EnsembleRun } from "../ensemble-run.ts";

export function failLeader(run: EnsembleRun): void {
  const { patience } = run;
  const { trouble, seed } = run.scenario;
  const electorate = run.voters.current;
  const { names } = run.ensemble;
  const leader = run.ensemble.leader();
  if (trouble === undefined || run.isOver || leader === undefined) return;
  const random = run.ensemble.world.fork("trouble");
  const isPartial = trouble === "bad lines";
  const sick = chooseFaulty(trouble, names, electorate, leader, random);
  if (sick.length === 0) return;
  run.faulty = sick;
  const well = names.filter((name) => !sick.includes(name));
  for (const host of sick) {
    const others = names.filter((name) => name !== host);
    for (const fault of faultsOf(trouble, host, others, random)) run.ensemble.strike(fault);
  }
  // The faulty leader either keeps its role or is a candidate again.
  const anew = isPartial ? names.filter(() => random.chance(1, 2)) : seed % 2 === 0 ? well : names;
  for (const host of anew) run.ensemble.strike({ kind: "crash", host, seed: 0, down: 50 });
  run.runTo(run.now + 100);
  const isLed = (): boolean => {
    return isPartial ? electorate.isQuorum(new Set(run.ensemble.led())) : run.ensemble.united(well);
  };
  const who = `${well.join(", ")} are healthy, ${sick.join(", ")} faulty (${trouble})`;
  // Each faulty server may be elected first, and may have promised a later epoch than the healthy ones established.
  // Their leader then steps down, once for each.
  for (let ends = 0; ends <= sick.length; ends++) {
    run.expect("L3", `${who}, and there is no leader`, sick.length * patience, isLed);
    if (run.runUntil(patience / 2, () => !isLed()) !== "when") break;
    if (ends === sick.length) run.report("L3", `${who}, and they do not keep their leader`);
  }
  run.faulty = [];
  run.ensemble.heal();
  run.ensemble.start();
  // Requests that a slow disk has queued stay slow.
  const within = sick.length * patience + 3 * TROUBLE_TAKES;
  const all = `${sick.join(", ")} healed, but the servers do not all follow one leader`;
  run.expect("L1", all, within, () => run.ensemble.united());
}
