/** What a report's `skippedPhases` says of a phase that could check nothing. */
export const SKIPPED = {
  noVoterDown: 'the phase "quorum", because no voter is down when the faults heal',
  voterNeeded: 'the phase "quorum", because the other voters may need the one that is down',
  watchedNodeRefused: 'the phase "watches", because its node could not be created',
  noSpareLearner: 'the phase "pausedLearner", because the quorum has no learner to spare',
  tooSlow: 'the phase "aftermath", because the network or the disk is too slow for these ticks and sessions',
  zxidsRunOut: 'the phase "aftermath", because an epoch may run out of zxids',
  noSpareServer: 'the "trouble", because the quorum has no server to spare for it',
} as const;
