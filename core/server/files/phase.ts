/** The state of a running server's files, as data: its phases, the fields of each, and the legal transitions. */
import type { FileName } from "../../actor.ts";
import type { HarmlessMount } from "../../storage/lost-files/late-mount.ts";

/** In every phase but `complete` the log is suspended, so the server acknowledges nothing. */
export type FilePhase = Complete | Incomplete;

/** As far as the last inspection has shown, a restart would find what it needs. */
export interface Complete {
  readonly kind: "complete";
  /** How many inspections in a row have failed. */
  failedInspections: number;
}

/** The host forgets a removed file at `reclaim`, so `lost` keeps its name until all files are written. */
export type Incomplete =
  /** Only small files are lost, and a serving member writes them again in its role. */
  | { readonly kind: "paused"; readonly lost: Set<FileName> }
  /** The first attempt to write any kind of file again is in progress. A member leaves its role for it. */
  | { readonly kind: "rewriting"; readonly lost: Set<FileName> }
  /** An attempt has failed, and each later check makes another. */
  | { readonly kind: "obstructed"; readonly lost: Set<FileName>; readonly obstacle: Obstacle };

/** Why lost files are not written again. */
export interface Obstacle {
  /** `foreignFiles`: the directory may be another's now. `filesUnwritable`: a disk operation has failed. */
  readonly cause: "foreignFiles" | "filesUnwritable";
  readonly detail: string;
  /** Set if a disk has appeared, and a restart would lose nothing. */
  readonly mount?: HarmlessMount | undefined;
}

export const TRANSITIONS: Readonly<Record<FilePhase["kind"], readonly FilePhase["kind"][]>> = {
  complete: ["paused", "rewriting"],
  paused: ["complete", "rewriting"],
  rewriting: ["complete", "obstructed"],
  obstructed: ["complete", "obstructed"],
};
