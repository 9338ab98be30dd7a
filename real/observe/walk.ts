/** A client program that reads a server's whole tree, for the history checker. */
import { CONFIG_PATH } from "../../core/tree/paths.ts";
import { Reader } from "../../core/jute/reader.ts";
import { Code } from "../../core/protocol/codes.ts";
import { readStringVector } from "../../core/protocol/data.ts";
import type { Call } from "../../sim/workload/history.ts";
import { Script } from "../../sim/workload/program.ts";
import type { Step } from "../../sim/workload/steps.ts";

export class Walk extends Script {
  /** Grows with each list of children. */
  readonly #steps: Step[];

  constructor() {
    const steps: Step[] = [
      { at: 0, op: "addAuth", user: "alice" },
      { at: 0, op: "addAuth", user: "bob" },
      { at: 0, op: "sync", path: "/" },
      { at: 0, op: "getChildren2", path: "/" },
    ];
    super(steps);
    this.#steps = steps;
  }

  onReply({ request, err, body }: Call): void {
    if (request.op !== "getChildren2" || err !== Code.OK) return;
    for (const name of readStringVector(new Reader(body)) ?? []) {
      const path = request.path === "/" ? `/${name}` : `${request.path}/${name}`;
      // Each server keeps its own view of the configuration there, without a transaction.
      if (path === CONFIG_PATH) continue;
      for (const op of ["getData", "getACL", "getChildren2"] as const) this.#steps.push({ at: 0, op, path });
    }
  }
}
