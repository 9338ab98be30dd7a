/** Each bug strikes just outside the situation that an exemption of the checkers is for. */
import { expect, test } from "vitest";
import { ClientTimeouts } from "../../../core/server/clients/timeouts.ts";
import { PeerLifecycle } from "../../../core/server/peer/lifecycle.ts";
import { REWRITE_NOTE } from "../../../core/storage/disk/files.ts";
import { markRepaired, REPAIR_REQUESTED } from "../../../core/storage/rewrite/repair-files.ts";
import { replaceFile } from "../../../core/storage/disk/small-file.ts";
import { SnapshotWriter } from "../../../core/storage/snapshot/snapshot-writer.ts";
import { clientAt } from "../../../scenarios/client-at.ts";
import { PartialRequest } from "../../../sim/checkers/steps/partial-request.ts";
import { crashAt, faultAt } from "../../../sim/faults/records.ts";
import { scenario } from "../../../sim/index.ts";
import { ClientDecoder } from "../../../sim/wire/client-decoder.ts";
import { around, violationWith } from "../../support/planted-bugs.ts";

const WRITES = [300, 400, 450].map((at) => ({ at, op: "create", path: `/n${at}` }));
const BEST_COPY = { ensemble: { recoverFromBestCopy: true, syncLimit: 2 }, config: { txnLogSizeLimit: 1 } };
const loseNewestLog = (host) => faultAt(600, { kind: "loseFiles", host, files: "newestLog", down: 20 });

function writing(faults, more = {}) {
  return scenario({
    clients: [clientAt("server3", WRITES)],
    faults,
    calmAt: 2500,
    phases: [],
    failFast: true,
    ...more,
  });
}

test("R1: a damaged member counts towards a quorum because its previous process accepted a loss", () => {
  const crash = crashAt({ host: "server2", fact: "elected", nth: 2 }, "server2", { down: 500 });
  const given = writing([loseNewestLog("server2"), loseNewestLog("server3"), crash], BEST_COPY);
  const votes = new Map();
  const plant = around(PeerLifecycle, "takeRole", (takeRole, life, cx, vote) => {
    const { myId, repair } = life.hosts.role;
    if (repair.countsAsEmpty) votes.set(myId, life.rejoin.member.state.proxyVote);
    else if (repair.isNeeded) life.rejoin.act(cx, { does: "castProxyVote", vote: votes.get(myId) });
    takeRole(cx, vote);
  });
  expect(violationWith(plant, given)).toMatchObject({ invariant: "R1", subjects: { server: "server2" } });
});

test("F5: a full rewrite that began as a pause publishes its snapshot before its note is durable", () => {
  const host = "server1";
  const given = writing([
    faultAt(500, { kind: "removeFiles", host, files: "epochs" }),
    faultAt({ host, disk: "reclaim", nth: 1 }, { kind: "removeFiles", host, files: "logs" }),
  ]);
  const phases = [];
  let isSuspended = false;
  const onMark = (_host, mark, phase) => {
    if (mark === "filesLost") phases.push(phase);
    if (mark === "filesLost" || mark === "filesRewritten") isSuspended = mark === "filesLost";
  };
  const plant = around(SnapshotWriter, "publish", function* (publish, _writer, io, directory) {
    if (!isSuspended) return yield* publish(io, directory);
    yield* replaceFile(io, REWRITE_NOTE, Buffer.from(REPAIR_REQUESTED));
    yield* publish(io, directory);
    yield* markRepaired(io);
  });
  expect(violationWith(plant, given, { listeners: [{ onMark }] })?.invariant).toBe("F5");
  expect(phases).toEqual(["paused", "paused"]);
});

test("D6: a salvage drops the sessions of a best copy whose snapshot is exact", () => {
  const given = writing(["server1", "server2", "server3"].map(loseNewestLog), BEST_COPY);
  const plant = around(PeerLifecycle, "onSalvaged", (onSalvaged, _life, cx, recovered) =>
    onSalvaged(cx, { ...recovered, sessions: new Map() }),
  );
  expect(violationWith(plant, given)?.invariant).toBe("D6");
});

test("Z1: a follower renews a session long after its client left in the middle of a request", () => {
  const clients = [clientAt("server1", [{ at: 400, op: "misbehave", how: "halfRequest" }])];
  let late;
  const plant = () => {
    around(ClientTimeouts, "touch", (touch, timeouts, cx, link) => {
      const isHalfRequest = link.frames.buffered > 0 && link.frames.peekInt() === 100;
      if (isHalfRequest) late = { timeouts, link, until: cx.now + 600 };
      touch(cx, link);
    })();
    around(ClientTimeouts, "onDeadline", (onDeadline, timeouts, cx) => {
      if (timeouts === late?.timeouts && cx.now < late.until)
        timeouts.sessions.renew(late.link.tracked, late.link.timeout, cx.now);
      return onDeadline(cx);
    })();
  };
  expect(violationWith(plant, writing([], { clients }))?.invariant).toBe("Z1");
});

test("on an open connection, a part of a request explains renewals for two session timeouts after each read", () => {
  const decoder = new ClientDecoder({}, true);
  const serverEnd = { open: true, received: 1 };
  let now = 0;
  const partial = new PartialRequest(decoder, serverEnd, () => now);
  decoder.sent(new Uint8Array(2));
  expect(partial.renewsUntil(100) >= now).toBe(true);
  now = 200_000;
  expect(partial.renewsUntil(100) >= now).toBe(true);
  now++;
  expect(partial.renewsUntil(100) >= now).toBe(false);
  serverEnd.received++;
  expect(partial.renewsUntil(100) >= now).toBe(true);
});
