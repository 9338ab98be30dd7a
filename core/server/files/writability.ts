/** Whether a server's storage takes writes, and why not. Requests, restores and monitoring all ask here. */
import type { TxnLog } from "../../storage/log/txn-log.ts";
import type { DiskSpace } from "../disk-space.ts";
import type { FilePhase, Obstacle } from "./phase.ts";

export type Writability =
  | { readonly writes: "taken" }
  /** They wait for the first attempt at a repair. */
  | { readonly writes: "delayed"; readonly cause: "rewritingFiles" }
  | ({ readonly writes: "refused" } & Obstacle)
  | { readonly writes: "refused"; readonly cause: "diskFull"; readonly detail: string };

const TAKEN: Writability = { writes: "taken" };
const DELAYED: Writability = { writes: "delayed", cause: "rewritingFiles" };

/** There is no `log` while the data is loaded. A member has no `space`, because it exits if its log does not fit. */
export function writability(files: FilePhase, log: TxnLog | undefined, space?: DiskSpace): Writability {
  if (files.kind === "obstructed") return { writes: "refused", ...files.obstacle };
  if (space?.exhausted === true) return { writes: "refused", cause: "diskFull", detail: log!.failure };
  return files.kind !== "complete" || log?.isSuspended === true ? DELAYED : TAKEN;
}
