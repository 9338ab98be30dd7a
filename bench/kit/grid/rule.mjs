// When a cell counts as suspect or worse. A list of counts has this build's first.

export const SEEDS = 5;
const FRESH_SEEDS = 20;
/** A search of 100 runs uses the seeds that follow its first one. */
const SEED_STEP = 1000;

const seedsFrom = (start, length) => Array.from({ length }, (_, i) => 1 + SEED_STEP * (start + i));

export const firstSeeds = (count) => seedsFrom(0, count);
/** The seeds for a suspect cell, after `count` first ones. */
export const freshSeeds = (count) => seedsFrom(count, FRESH_SEEDS);

const deficit = ([own, ...others]) => Math.max(...others) - own;

export const isSuspect = (foundFromFirst) => deficit(foundFromFirst) >= 2;
export const isWorse = (foundFromFresh) => deficit(foundFromFresh) >= 6;
