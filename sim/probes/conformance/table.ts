/**
 * The table of conformance probes: scripted protocol tests. Each gets the servers to itself, with an empty tree and its
 * own settings, so it can predict exact counts, times and packets.
 */
import { isHierarchical } from "../../ensemble/electorate.ts";
import { FAST_NETWORK } from "../../world/network/network.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import { probeAsLeader } from "./as-leader.ts";
import { probeAsLearner } from "./as-learner.ts";
import { probeAsVoter } from "./as-voter.ts";
import { probeBulk } from "./bulk.ts";
import { probeDamage } from "./damage.ts";
import { probeFiles } from "./files.ts";
import { probeHandover } from "./handover.ts";
import { probeIdentities } from "./identities.ts";
import { probeIsolation } from "./isolation.ts";
import { probeLimits } from "./limits.ts";
import { probeMetrics } from "./metrics.ts";
import { probeQuotas } from "./quotas.ts";
import { probeReconfig } from "./reconfig.ts";
import { probeReports } from "./reports.ts";
import { probeRequests } from "./requests.ts";
import type { Testbed } from "./testbed.ts";
import { probeAsFollowers } from "./as-followers.ts";
import { probeSasl } from "./sasl.ts";
import type { ConformanceName } from "../../scenario/probe-names.ts";
import { probeAddresses } from "./addresses.ts";
import { probeBounds } from "./bounds.ts";
import { probeOpcodes } from "./opcodes.ts";

interface Conformance {
  readonly run: (bed: Testbed) => void;
  /** The scenarios in which it can run. Default: any with a fixed membership. */
  readonly fits?: (scenario: Scenario) => boolean;
  /** The ids of the invariants that it breaks on purpose, by damaging files or acting as a faulty peer. */
  readonly provokes?: readonly string[];
}

const isFixed = ({ config }: Scenario): boolean => config.reconfigEnabled !== true;
const survivesOne = (scenario: Scenario): boolean =>
  isFixed(scenario) && scenario.voters >= 3 && !isHierarchical(scenario);
const reconfigures = (scenario: Scenario): boolean => !isFixed(scenario) && scenario.voters >= 3;
const admitsPeers = (scenario: Scenario): boolean => survivesOne(scenario) && scenario.quorumSasl !== true;
/** The probe's leader has no lineage, so without digests a learner asks it for a SNAP. */
const takesDiff = (scenario: Scenario): boolean => admitsPeers(scenario) && scenario.config.digestEnabled !== false;

export const CONFORMANCE: Readonly<Record<ConformanceName, Conformance>> = {
  requests: { run: probeRequests },
  identities: { run: probeIdentities },
  sasl: { run: probeSasl, provokes: ["L4"] },
  limits: { run: probeLimits },
  handover: { run: probeHandover, fits: survivesOne },
  quotas: { run: probeQuotas },
  bulk: { run: probeBulk },
  metrics: { run: probeMetrics },
  reports: { run: probeReports },
  files: { run: probeFiles },
  damage: { run: probeDamage, fits: survivesOne, provokes: ["D4"] },
  isolation: { run: probeIsolation, fits: survivesOne },
  reconfig: { run: probeReconfig, fits: reconfigures },
  voter: { run: probeAsVoter, fits: admitsPeers, provokes: ["L4"] },
  leader: { run: probeAsLeader, fits: takesDiff, provokes: ["L4", "A3"] },
  followers: { run: probeAsFollowers, fits: admitsPeers, provokes: ["D1"] },
  learner: { run: probeAsLearner, fits: admitsPeers, provokes: ["L4"] },
  opcodes: { run: probeOpcodes, fits: (scenario) => isFixed(scenario) && !isHierarchical(scenario) },
  bounds: { run: probeBounds, fits: survivesOne },
  addresses: { run: probeAddresses, fits: (scenario) => reconfigures(scenario) && scenario.quorumSasl !== true },
};

export function conformanceFits(name: ConformanceName, scenario: Scenario): boolean {
  // Their time limits leave no room for a slow network or a slow disk.
  const { network, disk } = scenario;
  const slowest = Math.max(...disk.append, ...disk.sync, ...disk.read, ...disk.names, ...disk.notify);
  return (
    network.latency[1] <= FAST_NETWORK.latency[1] && slowest <= 8000 && (CONFORMANCE[name].fits ?? isFixed)(scenario)
  );
}
