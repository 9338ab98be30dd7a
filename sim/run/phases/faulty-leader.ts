/**
 * Checks that a healthy quorum elects and keeps a leader (invariant L3) while the old leader has a permanent fault, the
 * scenario's `trouble`. As many other servers as a quorum can spare have it too, and the healthy ones restart. With
 * faulty links any server may be affected, and any quorum may lead.
 */
import { chooseFaulty, currentTroubleName, faultsOf, TROUBLE_DELAY } from "../../scenario/troubles.ts";
import type { Run } from "../run.ts";
import { SKIPPED } from "./skipped.ts";
import { finding } from "../../base/finding.ts";

export function failLeader(run: Run): void {
  const { recoveryLimit } = run;
  const { seed } = run.scenario;
  const trouble = run.scenario.trouble && currentTroubleName(run.scenario.trouble);
  const electorate = run.checkers.voters.current;
  const names = run.listed;
  const leader = run.ensemble.leader();
  if (trouble === undefined || run.isOver || leader === undefined) return;
  const prng = run.world.fork("trouble");
  const isPartial = trouble === "partial partition";
  const faulty = chooseFaulty(trouble, names, electorate, leader, prng);
  if (faulty.length === 0) return void run.skippedPhases.push(SKIPPED.noSpareServer);
  run.faulty = faulty;
  const healthy = names.filter((name) => !faulty.includes(name));
  for (const host of faulty) {
    const others = names.filter((name) => name !== host);
    for (const fault of faultsOf(trouble, host, others, prng)) run.ensemble.strike(fault);
  }
  // The faulty leader either keeps its role or is a candidate again.
  const restarted = isPartial ? names.filter(() => prng.chance(1, 2)) : seed % 2 === 0 ? healthy : names;
  for (const host of restarted) run.ensemble.strike({ kind: "crash", host, seed: 0, down: 50 });
  run.runTo(run.now + 100);
  const hasLeader = (): boolean => {
    return isPartial ? electorate.isQuorum(new Set(run.ensemble.led())) : run.ensemble.united(healthy);
  };
  const who = finding`${{ hosts: healthy }} are healthy, ${{ hosts: faulty }} faulty (${trouble})`;
  // Each faulty server may be elected first, and may have accepted a later epoch than the healthy ones established.
  // Their leader then steps down, once for each (limit: elections).
  for (let stepDowns = 0; stepDowns <= faulty.length; stepDowns++) {
    run.expect("L3", finding`${who}, and there is no leader`, faulty.length * recoveryLimit, hasLeader);
    if (run.runUntil(recoveryLimit / 2, () => !hasLeader()) !== "when") break;
    if (stepDowns === faulty.length) run.report("L3", finding`${who}, and they do not keep their leader`);
  }
  run.faulty = [];
  run.ensemble.heal();
  run.ensemble.start();
  // Requests that a slow disk has queued stay slow.
  const within = faulty.length * recoveryLimit + 3 * TROUBLE_DELAY;
  const all = finding`${{ hosts: faulty }} healed, but the servers do not all follow one leader`;
  run.expect("L1", all, within, () => run.isUnited());
}
