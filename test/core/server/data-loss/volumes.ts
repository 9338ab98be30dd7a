/**
 * The abstract inputs of the enumeration: what a member can have on its volumes, and which server it runs. The ensemble
 * has acknowledged one write in each of the epochs 1 and 3.
 */
import { packZxid as z } from "../../../../core/base/zxid.ts";

export const [EARLY, LATE] = [1, 3].map((epoch) => ({ name: `epoch ${epoch}`, zxid: z(epoch, 5), time: 1500 }));
const SPANS = [
  { from: z(1, 0), after: 0, id: 0x11 },
  { from: z(3, 0), after: EARLY.zxid, id: 0x13 },
];

const EMPTY = { accepted: 0, current: 0, last: 0, writes: [], spans: [], joined: [] };
const OWN = { ...EMPTY, identity: { id: 0xa, beganEmpty: true, since: 1000 }, joined: [1, 2, 3] };
const CURRENT = { ...OWN, accepted: 3, current: 3, last: LATE.zxid, writes: [EARLY, LATE], spans: SPANS };
const SERVED = { zxid: LATE.zxid, spanId: 0x13 };
const OLDER = { ...OWN, accepted: 1, current: 1, last: EARLY.zxid, writes: [EARLY], spans: SPANS.slice(0, 1) };

function seeded({ current, last, writes }) {
  return { ...EMPTY, accepted: current, current, seededEpoch: current, last, writes };
}

/** Of an ensemble that the members formed anew, after they had lost their volumes. */
function other(epoch: number, hasData: boolean) {
  const writes = hasData ? [{ name: "of the other ensemble", zxid: z(epoch, 2), time: 2500 }] : [];
  const identity = { id: 0xb0 + epoch + Number(hasData), beganEmpty: true, since: 2000 };
  const spans = [{ from: z(epoch, 0), after: 0, id: identity.id }];
  return { ...OWN, identity, accepted: epoch, current: epoch, last: z(epoch, 2), writes, spans };
}

const WITHOUT_RECORDS = { identity: undefined, spans: [], joined: [] };

export const VOLUMES = {
  current: { ...CURRENT, served: SERVED },
  /** It has no record of its last commit. */
  "current and killed": CURRENT,
  /** It has been down since epoch 1, or was given an old copy of its volumes. */
  older: OLDER,
  "older in the same epoch": { ...CURRENT, last: z(3, 2), writes: [EARLY] },
  /** As Vivarium 0.2.0 left it. */
  "older without an identity": { ...OLDER, identity: undefined },
  empty: EMPTY,
  damaged: { ...CURRENT, damage: "a flipped bit", last: -1, surviving: EARLY.zxid, writes: [EARLY] },
  "without logs": {
    ...CURRENT,
    damage: "no logs",
    last: -1,
    surviving: EARLY.zxid,
    writes: [EARLY],
    logsReached: LATE.zxid,
  },
  unreadable: { ...CURRENT, damage: "no snapshot", last: -1, surviving: 0, writes: [], hasUnreadableData: true },
  "without dataDir": { ...EMPTY, damage: "no snapshot", last: -1, surviving: 0, hasUnreadableData: true },
  "seeded older": seeded(OLDER),
  "seeded current": seeded(CURRENT),
  "other without data": other(1, false),
  "other in the same epoch": other(3, true),
  "other in a later epoch": other(7, true),
  "Apache current": { ...CURRENT, ...WITHOUT_RECORDS, server: "Apache" },
  "Apache empty": { ...EMPTY, server: "Apache" },
};
