/**
 * The identity of an ensemble. Members whose volumes are lost form a new, empty ensemble if they are a quorum, and Zab
 * would then replace the data of a member that returns. The identity lets that member tell the two apart.
 * evidence.ts dates and compares identities.
 */
import type { Millis } from "../../actor.ts";
import type { Spans } from "./lineage.ts";

export interface Identity {
  /** Random. 0 for data whose ensemble is not known. */
  readonly id: number;
  readonly beganEmpty: boolean;
  /** When the ensemble began empty. Otherwise the time of its oldest data. */
  readonly since: Millis;
}

/** What shows which ensemble some data is of: an identity, and the ids of its spans. */
export interface Origin extends Identity {
  readonly spanIds: readonly number[];
  /**
   * A leader lacks the last spans of this data, or txns that are known to be committed. The data counts as another
   * ensemble's until the operator chooses, so it has an id of its own, and names only the spans that the leader lacks.
   */
  readonly isFork?: boolean;
}

export function originOf({ id, beganEmpty, since }: Identity, spans: Spans): Origin {
  return { id, beganEmpty, since, spanIds: spans.map((span) => span.id) };
}

/** A line of the lineage, on disk and on the wire. */
export function formatIdentity(identity: Identity | undefined): string {
  if (identity === undefined) return "";
  return `ensemble ${identity.id.toString(16)} ${identity.beganEmpty ? "empty" : "data"} ${identity.since.toString(16)}\n`;
}

export function parseIdentity(text: string): Identity | undefined {
  const [, id, began, since] = /^ensemble ([0-9a-f]{1,8}) (empty|data) ([0-9a-f]{1,13})$/m.exec(text) ?? [];
  if (id === undefined) return undefined;
  return { id: Number.parseInt(id, 16), beganEmpty: began === "empty", since: Number.parseInt(since!, 16) };
}
