/**
 * Detects a dynamic `import()` in progress, so that virtual time can wait for it. `import()` cannot be patched, but
 * Node's loader has a file request open or holds the port to its hooks thread, and vitest lists the modules that it is
 * fetching.
 */
import { vitestWorker } from "../platform/vitest.ts";
import { realProcess } from "../platform/platform.ts";

const FILE_REQUESTS = new Set(["FSReqCallback", "FSReqPromise", "CloseReq", "FileHandleCloseReq"]);
/** Requests that have outlasted the time limit, such as a read from a FIFO elsewhere in the test. */
let stuckRequests = 0;

function countPending(): { requests: number; ports: number } {
  const counts = { requests: vitestWorker()?.resolvingModules?.size ?? 0, ports: 0 };
  for (const resource of realProcess.getActiveResourcesInfo()) {
    if (resource === "MessagePort") counts.ports++;
    else if (FILE_REQUESTS.has(resource)) counts.requests++;
  }
  return counts;
}

export class PendingImports {
  /** Ports that were open before the run, and belong to other code. */
  #otherPorts = countPending().ports;

  get any(): boolean {
    const { requests, ports } = countPending();
    this.#otherPorts = Math.min(this.#otherPorts, ports);
    stuckRequests = Math.min(stuckRequests, requests);
    return requests > stuckRequests || ports > this.#otherPorts;
  }
  /** Stops waiting for what is pending now. */
  ignore(): void {
    ({ requests: stuckRequests, ports: this.#otherPorts } = countPending());
  }
}
