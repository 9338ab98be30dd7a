/** The state that the pipeline stages of one server share. */
import type { Context } from "../actor.ts";
import type { ServerConfig } from "../config.ts";
import type { AuthProviders } from "../auth/providers.ts";
import type { Reader } from "../jute/reader.ts";
import type { Limits } from "../limits.ts";
import type { Bugs } from "../mutants.ts";
import type { Txn } from "../protocol/txns.ts";
import type { SessionTracker } from "../session/tracker.ts";
import type { DataTree } from "../tree/data-tree.ts";
import type { WatchTable } from "../watch/watch-table.ts";
import type { PrepareStage } from "./prepare.ts";
import type { Request } from "./request.ts";
import type { ServerStats } from "./stats.ts";

export interface ServerState {
  readonly config: ServerConfig;
  readonly limits: Limits;
  readonly tree: DataTree;
  readonly sessions: SessionTracker;
  readonly watches: WatchTable;
  readonly auth: AuthProviders;
  readonly stats: ServerStats;
  readonly bugs: Bugs;
  /** Set only on a leader. */
  readonly reconfig?: ReconfigGate;
}

/** Validates reconfig requests (Java: PrepRequestProcessor, case reconfig). */
export interface ReconfigGate {
  /**
   * The reconfig txn for `request`, whose zxid is the new version, or the code of the first failed check. The caller
   * has checked reconfigEnabled and the session. It checks the ACL afterwards, so this call must change nothing. `body`
   * is valid during the call only; `stage` has the pending changes.
   */
  prepare(cx: Context, request: Request, body: Reader, stage: PrepareStage): Txn | number;
}
