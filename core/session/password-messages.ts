/** The state of the session passwords in words, for the log and `vivarium status`. No message has the key. */
import type { Obstacle, PasswordState } from "./password-state.ts";

const OBSTACLES: Readonly<Record<Obstacle, string>> = {
  setting: "has secretSessionPasswords=false",
  release: "runs Apache ZooKeeper or an earlier release",
  unheard: "has not connected since the upgrade",
  disk: "cannot write the file sessionKey in its dataDir",
};

const MAY_DOWNGRADE = "a downgrade or a return to Apache ZooKeeper is safe for the sessions";
const MAY_NOT_DOWNGRADE = "do not downgrade yet: for about a session timeout, clients may still have secret passwords";

/** A learner passes its `leader`, because one without a key tells it nothing about the other members. */
export function describePasswords({ isSecret, isSettled, obstacles }: PasswordState, leader?: number): string {
  if (isSecret)
    return isSettled
      ? "session passwords are secret"
      : "session passwords are changing to secret ones: for about a session timeout, the older sessions can still be taken over";
  const known = [...obstacles].filter(([id]) => id === leader || obstacles.get(leader!) !== "release");
  const causes = known.sort(([a], [b]) => a - b).map(([id, obstacle]) => `server ${id} ${OBSTACLES[obstacle]}`);
  return `session passwords are public, so a client can take over another's session: ${causes.join(", and ")}`;
}

/** The lines for `vivarium status`, which says nothing once the passwords are secret. */
export function reportPasswords(state: PasswordState, leader?: number): string[] {
  const { isSecret, isSettled, obstacles } = state;
  if (isSecret) return isSettled ? [] : [`Note: ${describePasswords(state)}`];
  const warning = `Warning: ${describePasswords(state, leader)}`;
  // Any other obstacle may end by itself, in the middle of a downgrade.
  if (![...obstacles.values()].some((one) => one === "setting" || one === "release")) return [warning];
  return [warning, `Note: ${isSettled ? MAY_DOWNGRADE : MAY_NOT_DOWNGRADE}`];
}
