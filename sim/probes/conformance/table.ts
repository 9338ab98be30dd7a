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
import { HANDOVER_PARTS } from "./handover.ts";
import { probeIdentities } from "./identities.ts";
import { ISOLATION_PARTS } from "./isolation.ts";
import { probePermissions } from "./permissions.ts";
import { probeLimits } from "./limits.ts";
import { probeMetrics } from "./metrics.ts";
import { QUOTA_PARTS } from "./quotas.ts";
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
import type { InvariantId } from "../../base/invariants.ts";

interface Conformance {
  /** Each begins with an empty tree. */
  readonly parts: readonly ((bed: Testbed) => void)[];
  /** The scenarios in which it can run. Default: any with a fixed membership. */
  readonly fits?: (scenario: Scenario) => boolean;
  /** The ids of the invariants that it breaks on purpose, by damaging files or acting as a faulty peer. */
  readonly provokes?: readonly InvariantId[];
}

const isFixed = ({ config }: Scenario): boolean => config.reconfigEnabled !== true;
const survivesOne = (scenario: Scenario): boolean =>
  isFixed(scenario) && scenario.voters >= 3 && !isHierarchical(scenario);
const reconfigures = (scenario: Scenario): boolean => !isFixed(scenario) && scenario.voters >= 3;
const admitsPeers = (scenario: Scenario): boolean => survivesOne(scenario) && scenario.quorumSasl !== true;
/** The probe's leader has no lineage, so without digests a learner asks it for a SNAP. */
const takesDiff = (scenario: Scenario): boolean => admitsPeers(scenario) && scenario.config.digestEnabled !== false;

export const CONFORMANCE: Readonly<Record<ConformanceName, Conformance>> = {
  requests: { parts: [probeRequests] },
  identities: { parts: [probeIdentities, probePermissions] },
  sasl: { parts: [probeSasl], provokes: ["L4"] },
  limits: { parts: [probeLimits] },
  handover: { parts: HANDOVER_PARTS, fits: survivesOne },
  quotas: { parts: QUOTA_PARTS },
  bulk: { parts: [probeBulk] },
  metrics: { parts: [probeMetrics] },
  reports: { parts: [probeReports] },
  files: { parts: [probeFiles] },
  damage: { parts: [probeDamage], fits: survivesOne, provokes: ["D4"] },
  isolation: { parts: ISOLATION_PARTS, fits: survivesOne },
  reconfig: { parts: [probeReconfig], fits: reconfigures },
  voter: { parts: [probeAsVoter], fits: admitsPeers, provokes: ["L4"] },
  leader: { parts: [probeAsLeader], fits: takesDiff, provokes: ["L4", "A3"] },
  followers: { parts: [probeAsFollowers], fits: admitsPeers, provokes: ["D1"] },
  learner: { parts: [probeAsLearner], fits: admitsPeers, provokes: ["L4"] },
  opcodes: { parts: [probeOpcodes], fits: (scenario) => isFixed(scenario) && !isHierarchical(scenario) },
  bounds: { parts: [probeBounds], fits: survivesOne },
  addresses: { parts: [probeAddresses], fits: (scenario) => reconfigures(scenario) && scenario.quorumSasl !== true },
};

export function conformanceFits(name: ConformanceName, scenario: Scenario): boolean {
  // Their time limits leave no room for a slow network or a slow disk.
  const { network, disk } = scenario;
  const slowest = Math.max(...disk.append, ...disk.sync, ...disk.read, ...disk.names, ...disk.notify);
  return (
    network.latency[1] <= FAST_NETWORK.latency[1] && slowest <= 8000 && (CONFORMANCE[name].fits ?? isFixed)(scenario)
  );
}
