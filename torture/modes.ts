/** To add a failure mode: a file in modes/, and a row here. */
import type { Mode } from "./mode.ts";
import { lostAnswer } from "./modes/01-lost-answer.ts";
import { nodeOfADyingSession } from "./modes/02-node-of-a-dying-session.ts";
import { twoHolders } from "./modes/03-two-holders.ts";
import { staleCandidate } from "./modes/04-stale-candidate.ts";
import { releaseThatNeverArrived } from "./modes/05-release-that-never-arrived.ts";
import { permitThatNeverReturns } from "./modes/06-permit-that-never-returns.ts";
import { lockAfterReconnect } from "./modes/07-lock-after-reconnect.ts";
import { watchAfterReconnect } from "./modes/08-watch-after-reconnect.ts";
import { createdAnew } from "./modes/09-created-anew.ts";
import { changeBetweenWatches } from "./modes/10-change-between-watches.ts";
import { cameAndWent } from "./modes/11-came-and-went.ts";
import { expiryUntold } from "./modes/12-expiry-untold.ts";
import { sessionNotResumed } from "./modes/13-session-not-resumed.ts";
import { notRegisteredAgain } from "./modes/14-not-registered-again.ts";
import { registeredAlready } from "./modes/15-registered-already.ts";
import { deposedWriter } from "./modes/16-deposed-writer.ts";
import { ownFirstTry } from "./modes/17-own-first-try.ts";
import { backInTime } from "./modes/18-back-in-time.ts";
import { syncedWithThePast } from "./modes/19-synced-with-the-past.ts";
import { reapedParent } from "./modes/20-reaped-parent.ts";
import { immortalContainer } from "./modes/21-immortal-container.ts";
import { tooManyWatches } from "./modes/22-too-many-watches.ts";
import { longAnswer } from "./modes/23-long-answer.ts";
import { replacedServer } from "./modes/24-replaced-server.ts";
import { retryStorm } from "./modes/25-retry-storm.ts";
import { earlyBarrier } from "./modes/26-early-barrier.ts";
import { twoClocksForASession } from "./modes/27-two-clocks-for-a-session.ts";
import { wrongSession } from "./modes/28-wrong-session.ts";
import { oldHandle } from "./modes/29-old-handle.ts";
import { restoredEnsemble } from "./modes/30-restored-ensemble.ts";
import { twiceOrNever } from "./modes/31-twice-or-never.ts";
import { givingUp } from "./modes/32-giving-up.ts";
import { numbersRunOut } from "./modes/33-numbers-run-out.ts";
import { herd } from "./modes/34-herd.ts";
import { pause } from "./modes/35-pause.ts";
import { registeredTwice } from "./modes/36-registered-twice.ts";
import { everybodysOwnClock } from "./modes/37-everybodys-own-clock.ts";

/** All failure modes, in order of number. */
export const MODES: readonly Mode[] = [
  lostAnswer,
  nodeOfADyingSession,
  twoHolders,
  staleCandidate,
  releaseThatNeverArrived,
  permitThatNeverReturns,
  lockAfterReconnect,
  watchAfterReconnect,
  createdAnew,
  changeBetweenWatches,
  cameAndWent,
  expiryUntold,
  sessionNotResumed,
  notRegisteredAgain,
  registeredAlready,
  deposedWriter,
  ownFirstTry,
  backInTime,
  syncedWithThePast,
  reapedParent,
  immortalContainer,
  tooManyWatches,
  longAnswer,
  replacedServer,
  retryStorm,
  earlyBarrier,
  twoClocksForASession,
  wrongSession,
  oldHandle,
  restoredEnsemble,
  twiceOrNever,
  givingUp,
  numbersRunOut,
  herd,
  pause,
  registeredTwice,
  everybodysOwnClock,
];
