/**
 * Status reports from a server to its parent process, over Node's IPC channel. The server stops when the channel closes,
 * or on {@link STOP_REQUEST}.
 */
import type { Facts, RoleName } from "../../core/actor.ts";
import type { RunningServer } from "../../net/server.ts";

export type Report =
  | { readonly kind: "started"; readonly clientPort: number | undefined; readonly adminPort?: number | undefined }
  /** `epoch` is 0 while the server has the role but does not serve clients yet. */
  | { readonly kind: "role"; readonly role: RoleName; readonly epoch: number }
  | { readonly kind: "elected"; readonly leader: number };

/** A server that has not stopped within this time is killed. */
export const STOP_MS = 10_000;

/** The parent's message in place of SIGTERM, which on Windows ends a process at once. */
export const STOP_REQUEST = "stop";

export function isReport(message: unknown): message is Report {
  return typeof message === "object" && message !== null && "kind" in message;
}

export function report(message: Report): void {
  // Errors are ignored, since the parent may be exiting.
  if (process.connected) process.send!(message, undefined, undefined, () => {});
}

/** Wraps a listener for protocol events (`facts`), so that roles and election results also go to the parent. */
export function reportingFacts(facts: Facts): Facts {
  return {
    ...facts,
    role(role, epoch) {
      facts.role(role, epoch);
      report({ kind: "role", role, epoch });
    },
    elected(leader, epoch) {
      facts.elected(leader, epoch);
      report({ kind: "elected", leader });
    },
  };
}

/** Stops the server, or exits if there is none yet, when the parent exits or asks. Returns a function that detaches. */
export function stopWithParent(running: () => RunningServer | undefined): () => void {
  const stop = (): void => {
    const server = running();
    if (server === undefined) process.exit(0);
    setTimeout(() => process.exit(1), STOP_MS).unref();
    void server.stop();
  };
  const onMessage = (message: unknown): void => void (message === STOP_REQUEST && stop());
  if (process.connected) process.once("disconnect", stop).on("message", onMessage);
  else stop();
  return () => {
    process.off("disconnect", stop).off("message", onMessage);
    if (process.connected) process.disconnect?.();
  };
}
