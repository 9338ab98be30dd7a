/** Known bugs of ZooKeeper client code (failure modes), as tests. A new one needs a file in modes/ and a row here. */
import type { Mode } from "./mode.ts";
import { lostCreateReply } from "./modes/01-lost-create-reply.ts";
import { nodeOfExpiringSession } from "./modes/02-node-of-expiring-session.ts";
import { twoHolders } from "./modes/03-two-holders.ts";
import { staleCandidate } from "./modes/04-stale-candidate.ts";
import { lostRelease } from "./modes/05-lost-release.ts";
import { leakedPermit } from "./modes/06-leaked-permit.ts";
import { lockAfterReconnect } from "./modes/07-lock-after-reconnect.ts";
import { watchAfterReconnect } from "./modes/08-watch-after-reconnect.ts";
import { recreatedNode } from "./modes/09-recreated-node.ts";
import { changeBetweenWatches } from "./modes/10-change-between-watches.ts";
import { missedCreateAndDelete } from "./modes/11-missed-create-and-delete.ts";
import { unreportedExpiry } from "./modes/12-unreported-expiry.ts";
import { sessionNotResumed } from "./modes/13-session-not-resumed.ts";
import { notRegisteredAgain } from "./modes/14-not-registered-again.ts";
import { staleRegistration } from "./modes/15-stale-registration.ts";
import { deposedWriter } from "./modes/16-deposed-writer.ts";
import { retriedWriteConflict } from "./modes/17-retried-write-conflict.ts";
import { staleReadInNewSession } from "./modes/18-stale-read-in-new-session.ts";
import { syncOnDeposedLeader } from "./modes/19-sync-on-deposed-leader.ts";
import { deletedContainer } from "./modes/20-deleted-container.ts";
import { leakedContainer } from "./modes/21-leaked-container.ts";
import { tooManyWatches } from "./modes/22-too-many-watches.ts";
import { oversizedReply } from "./modes/23-oversized-reply.ts";
import { replacedServer } from "./modes/24-replaced-server.ts";
import { retryStorm } from "./modes/25-retry-storm.ts";
import { earlyBarrier } from "./modes/26-early-barrier.ts";
import { abandonedLiveSession } from "./modes/27-abandoned-live-session.ts";
import { nodeOfPreviousSession } from "./modes/28-node-of-previous-session.ts";
import { expiredClientHandle } from "./modes/29-expired-client-handle.ts";
import { restoredEnsemble } from "./modes/30-restored-ensemble.ts";
import { duplicatedWrite } from "./modes/31-duplicated-write.ts";
import { cancelledAcquire } from "./modes/32-cancelled-acquire.ts";
import { sequenceOverflow } from "./modes/33-sequence-overflow.ts";
import { herdEffect } from "./modes/34-herd-effect.ts";
import { pause } from "./modes/35-pause.ts";
import { registeredTwice } from "./modes/36-registered-twice.ts";
import { clockSkew } from "./modes/37-clock-skew.ts";

/** All failure modes, in order of number. */
export const MODES: readonly Mode[] = [
  lostCreateReply,
  nodeOfExpiringSession,
  twoHolders,
  staleCandidate,
  lostRelease,
  leakedPermit,
  lockAfterReconnect,
  watchAfterReconnect,
  recreatedNode,
  changeBetweenWatches,
  missedCreateAndDelete,
  unreportedExpiry,
  sessionNotResumed,
  notRegisteredAgain,
  staleRegistration,
  deposedWriter,
  retriedWriteConflict,
  staleReadInNewSession,
  syncOnDeposedLeader,
  deletedContainer,
  leakedContainer,
  tooManyWatches,
  oversizedReply,
  replacedServer,
  retryStorm,
  earlyBarrier,
  abandonedLiveSession,
  nodeOfPreviousSession,
  expiredClientHandle,
  restoredEnsemble,
  duplicatedWrite,
  cancelledAcquire,
  sequenceOverflow,
  herdEffect,
  pause,
  registeredTwice,
  clockSkew,
];
