/** The names of the probes: scripted tests that run against healthy servers. sim/probes has their code. */

export const CONFORMANCE_NAMES = [
  "requests",
  "identities",
  "sasl",
  "limits",
  "handover",
  "quotas",
  "bulk",
  "metrics",
  "reports",
  "files",
  "damage",
  "isolation",
  "reconfig",
  "voter",
  "leader",
  "learner",
  "followers",
  "opcodes",
  "bounds",
  "addresses",
] as const;
export type ConformanceName = (typeof CONFORMANCE_NAMES)[number];

export const CLIENT_PROBE_NAMES = [
  "resume",
  "silence",
  "malformed",
  "flood",
  "acls",
  "logins",
  "audit",
  "words",
] as const;
export type ClientProbeName = (typeof CLIENT_PROBE_NAMES)[number];
export type ProbeName = ClientProbeName | ConformanceName;
export const PROBE_NAMES: readonly ProbeName[] = [...CLIENT_PROBE_NAMES, ...CONFORMANCE_NAMES];

export function isConformance(name: string): name is ConformanceName {
  return (CONFORMANCE_NAMES as readonly string[]).includes(name);
}
