/** Each oracle fails on a server with a bug of its kind. The bugs replace one method or setting, and are not in core. */
import { afterEach, expect, test, vi } from "vitest";
import { AuthProviders } from "../../../core/auth/providers.ts";
import { Demotion } from "../../../core/election/additions/demotion.ts";
import { QuotaLog } from "../../../core/pipeline/quota-log.ts";
import { ServerStats } from "../../../core/pipeline/stats.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { ClientLink } from "../../../core/server/clients/connection.ts";
import { DynamicConfigFiles } from "../../../core/server/dynamic-config.ts";
import { Peer } from "../../../core/server/peer/peer.ts";
import { Repair } from "../../../core/server/repair.ts";
import { LocalSessions } from "../../../core/session/local-sessions.ts";
import { SessionTracker } from "../../../core/session/tracker.ts";
import { DiskIo } from "../../../core/storage/disk/disk-runner.ts";
import { recover } from "../../../core/storage/startup/recovery.ts";
import { TxnLog } from "../../../core/storage/log/txn-log.ts";
import { PrepareStage } from "../../../core/pipeline/prepare.ts";
import { DigestLog } from "../../../core/tree/digest-log.ts";
import { CommittedLog } from "../../../core/zab/committed-log.ts";
import { LeaderLink } from "../../../core/zab/learner/leader-link.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { Ensemble } from "../../../sim/ensemble/ensemble.ts";
import { runScenario, scenario } from "../../../sim/index.ts";
import type { ConformanceName } from "../../../sim/scenario/probe-names.ts";
import { CONFORMANCE_NAMES } from "../../../sim/scenario/probe-names.ts";
import { timelineOf } from "../../../sim/replay/timeline-of.ts";
import { ClientAuth } from "../../../core/server/clients/auth.ts";
import { Discovery } from "../../../core/zab/leader/discovery.ts";
import { around, returning, violationWith } from "../../support/planted-bugs.ts";
import { crashAt } from "../../../sim/faults/records.ts";
import { ClientSessions } from "../../../core/server/clients/sessions.ts";
import { SimHost } from "../../../sim/world/host/host.ts";

afterEach(() => vi.restoreAllMocks());

const misconfigured = (wrong: object) =>
  around(Ensemble, "configure", (configure, _, { config, ensemble }) =>
    configure({ config: { ...config, ...wrong }, ensemble }),
  );
const neverRepairs = around(Repair, "recover", (_, __, io) =>
  recover(io, { ...DEFAULT_SERVER_CONFIG, extendedTypesEnabled: true }),
);

const PROBE_BUGS: Record<ConformanceName, () => unknown> = {
  requests: returning(PrepareStage, "check", Code.NONODE),
  identities: returning(AuthProviders, "matches", true),
  sasl: around(ClientAuth, "onSasl", (onSasl, _, cx, link, ...args) =>
    onSasl(cx, Object.assign(link, { sasl: undefined }), ...args),
  ),
  followers: around(Discovery, "promise", (promise, _, id, epoch, zxid) => promise(id, epoch, Math.max(0, zxid))),
  limits: misconfigured({ maxCnxns: 0, throttledOpWaitTime: 0, globalOutstandingLimit: 9, largeRequestThreshold: -1 }),
  handover: returning(LocalSessions, "earliest", Infinity),
  quotas: returning(QuotaLog, "note"),
  bulk: returning(DigestLog, "record"),
  metrics: returning(ServerStats, "watchesFired"),
  reports: returning(ClientLink, "resetStats"),
  files: around(TxnLog, "append", (append, log, ...args) => [append(...args), log.roll()]),
  damage: neverRepairs,
  isolation: misconfigured({ tickTime: 400 }),
  reconfig: returning(DynamicConfigFiles, "activate"),
  voter: around(Demotion, "isBetter", (_, __, vote, than) => vote.leader > than.leader),
  leader: around(LeaderLink, "onClosed", (onClosed, _, ...args) => onClosed(...args) ?? "no retry"),
  learner: returning(CommittedLog, "has", false),
  opcodes: returning(ClientSessions, "admitLocal", Code.OK),
  bounds: misconfigured({ juteMaxBuffer: 999 }),
  addresses: returning(SimHost, "listenAt"),
};

test.each(CONFORMANCE_NAMES)("the check %s passes on a correct server, and fails on a buggy one", (name) => {
  const given = scenario({
    probes: [name],
    calmAt: 100,
    config: { reconfigEnabled: name === "reconfig" || name === "addresses" },
  });
  const run = (seed: number) => runScenario({ ...given, seed }, { brief: true });
  expect(run(1)).toMatchObject({ violation: undefined, conformance: [{ name }] });
  PROBE_BUGS[name]();
  let violation;
  for (const seed of [1, 2, 3, 4]) violation ??= run(seed).violation;
  expect(violation).toMatchObject({ invariant: "P1", what: expect.stringContaining(`"${name}"`) });
});

const clients = [
  { steps: Array.from({ length: 30 }, (_, i) => ({ at: 50 + 10 * i, op: "create" as const, path: `/n${i}` })) },
];
const purging = { config: { snapCount: 4, purgeInterval: 200, snapRetainCount: 5 } };
const crash = crashAt(200, "server1", { down: 50 });
const rot = { when: { at: 200 }, fault: { kind: "rot", host: "server1", name: "/log.", offset: 40, mask: 1 } } as const;

test.each([
  ["F1", purging, misconfigured({ snapRetainCount: 3 })],
  ["F2", purging, misconfigured({ snapRetainCount: 6 })],
  [
    "F4",
    { ensemble: { forceSnapshotSync: true }, faults: [crash] },
    around(DiskIo, "remove", (remove, _, files) =>
      remove(files.filter((file: string) => !file.endsWith("snapshot.0"))),
    ),
  ],
  ["R3", { faults: [rot, crash] }, neverRepairs],
  ["E3", {}, () => vi.spyOn(SessionTracker.prototype, "checkOwner").mockReturnValueOnce(Code.SESSIONMOVED)],
  [
    "L5",
    {},
    around(Peer, "onDeadline", (onDeadline, peer, cx) =>
      Math.floor(cx.now / 100) === 200 && peer.role?.epoch === 1 ? peer.roleHost.leave(cx, "a bug") : onDeadline(cx),
    ),
  ],
  [
    "L6",
    {},
    around(Peer, "onDeadline", (onDeadline, peer, cx) => (cx.now > 1500 || cx.now > peer.deadline()) && onDeadline(cx)),
  ],
])("invariant %s holds on a correct server, and is violated on a buggy one", (invariant, more, plant) => {
  expect(violationWith(plant, scenario({ clients, calmAt: 500, ...more }))).toMatchObject({ invariant });
});

test("a timeline names the final checks that passed or did not apply, and omits the restarts they cause", () => {
  const { lines, verdict } = timelineOf(scenario({ probes: ["quotas", "reconfig"], calmAt: 100 }), { brief: true });
  expect(verdict.slice(1)).toEqual([
    "Not checked against the specification: the steps during conformance probes.",
    "Conformance probes that passed: quotas.",
    "Conformance probes that do not apply to this run: reconfig.",
  ]);
  expect(lines.filter(({ text }) => text.includes("stops"))).toEqual([]);
});
