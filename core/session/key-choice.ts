/**
 * Which of its quorum's keys a new leader takes for the ensemble's. A file `sessionKey` may be a copy of another ensemble's,
 * so each server also keeps a fingerprint of the key beside its history. See docs/internals/passwords.md.
 */
import { sha256 } from "@noble/hashes/sha2.js";
import type { Offer, PasswordState } from "./password-state.ts";
import { latestState } from "./password-state.ts";

export interface Choice {
  /** Undefined if no server has a state. */
  readonly state: PasswordState | undefined;
  /** Its key may be another ensemble's, and a voter that has not promised yet may show that. */
  readonly isInDoubt: boolean;
}

export function fingerprintOf(key: string): string {
  return sha256(Uint8Array.fromHex(key)).toHex();
}

/**
 * A key that matches a fingerprint comes first, and then the key that most servers of the last epoch have. A key that
 * contradicts the leader's `fingerprint` is still better than none, because a release without fingerprints may have drawn it.
 */
export function chooseState(
  own: PasswordState | undefined,
  fingerprint: string | undefined,
  currentEpoch: number,
  offers: readonly Offer[],
): Choice {
  const states = [...(own === undefined ? [] : [own]), ...offers.map(({ state }) => state)];
  const keys = [...new Set(states.map(({ key }) => key))];
  // An earlier epoch may have had an earlier key. Before the first one, the servers were unrelated.
  const lastEpoch = own === undefined ? Math.max(...offers.map((offer) => offer.currentEpoch)) : currentEpoch;
  const witnesses = offers.filter((offer) => offer.currentEpoch === lastEpoch && lastEpoch > 0);
  const latestWith = (chosen: readonly string[]): PasswordState | undefined =>
    latestState(
      own !== undefined && chosen.includes(own.key) ? own : undefined,
      currentEpoch,
      offers.filter(({ state }) => chosen.includes(state.key)),
    );

  const confirmed = keys.filter(
    (key) => fingerprintOf(key) === fingerprint || witnesses.some((one) => one.isConfirmed && one.state.key === key),
  );
  if (confirmed.length > 0) return { state: latestWith(confirmed), isInDoubt: false };

  const holdersOf = (key: string): number =>
    Number(own?.key === key) + witnesses.filter(({ state }) => state.key === key).length;
  const most = Math.max(...keys.map(holdersOf));
  const commonest = keys.filter((key) => holdersOf(key) === most);
  const isAgreed = most > 1 && commonest.length === 1;
  // Under a leader without a key, each member has its own, and no client depends on it.
  const isUsed = states.some(({ isSecret, isSettled }) => isSecret || !isSettled);
  const isDisputed = fingerprint !== undefined || keys.length > 1;
  return { state: latestWith(commonest), isInDoubt: currentEpoch > 0 && isUsed && isDisputed && !isAgreed };
}
