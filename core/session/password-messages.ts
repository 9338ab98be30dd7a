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

export const KEY_NOT_STORED: string = `this server ${OBSTACLES.disk}, so its restart may end sessions`;

export function describePasswords({ isSecret, isSettled, obstacles }: PasswordState): string {
  if (isSecret)
    return isSettled
      ? "session passwords are secret"
      : "session passwords are changing to secret ones: for about a session timeout, the older sessions can still be taken over";
  const causes = [...obstacles].sort(([a], [b]) => a - b).map(([id, one]) => `server ${id} ${OBSTACLES[one]}`);
  return `session passwords are public, so a client can take over another's session: ${causes.join(", and ")}`;
}

/** The lines for `vivarium status`, which says nothing once the passwords are secret. */
export function reportPasswords(state: PasswordState, leader: number, isMember: (id: number) => boolean): string[] {
  const { isSecret, isSettled, obstacles } = state;
  if (isSecret) return isSettled ? [] : [`Note: ${describePasswords(state)}`];
  // A leader without a key tells nothing of the other members, and no change settles under it.
  if (obstacles.get(leader) === "release") {
    const warning = `Warning: ${describePasswords({ ...state, obstacles: new Map([[leader, "release"]]) })}`;
    return isSettled ? [warning, `Note: ${MAY_DOWNGRADE}`] : [warning];
  }
  const warning = `Warning: ${describePasswords(state)}`;
  // Any other obstacle may end by itself, in the middle of a downgrade.
  const isLasting = [...obstacles].some(([id, one]) => isMember(id) && (one === "setting" || one === "release"));
  return isLasting ? [warning, `Note: ${isSettled ? MAY_DOWNGRADE : MAY_NOT_DOWNGRADE}`] : [warning];
}
