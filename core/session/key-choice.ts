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
 * The key that matches most fingerprints comes first, and then the key that most servers of the last epoch have. A key that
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

  // A server that was given both files of another ensemble confirms the wrong key.
  const confirmationsOf = (key: string): number =>
    Number(fingerprintOf(key) === fingerprint) +
    witnesses.filter((one) => one.isConfirmed && one.state.key === key).length;
  const mostConfirmations = Math.max(1, ...keys.map(confirmationsOf));
  const confirmed = keys.filter((key) => confirmationsOf(key) === mostConfirmations);
  if (confirmed.length > 0) {
    const matching = confirmed.filter((key) => fingerprintOf(key) === fingerprint);
    const isTied = confirmed.length > 1 && states.some(({ isSecret }) => isSecret);
    return { state: latestWith(isTied && matching.length > 0 ? matching : confirmed), isInDoubt: isTied };
  }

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
