/**
 * Follows the operator's last choice between two ensembles. A member forgets its command when it begins to serve. If no
 * member has given up its side by then, the command has changed nothing, and the runbook has the operator repeat it.
 */
import type { RoleName, ServerMark } from "../../../core/actor.ts";
import type { Observer } from "../../faults/fact-listener.ts";

export class Choice implements Observer {
  /** How many commands their member has forgotten before they had any effect. */
  forgotten = 0;
  /** The member that was given the last command, until that has an effect or is forgotten. */
  #holder: string | undefined;
  readonly #isSideGivenUp: () => boolean;

  /** `isSideGivenUp`: some member's disk records that it is to set its history aside. */
  constructor(isSideGivenUp: () => boolean) {
    this.#isSideGivenUp = isSideGivenUp;
  }

  onCommand(server: string): void {
    this.#holder = server;
  }

  onMark(_host: string, mark: ServerMark): void {
    if (mark === "historySetAside") this.#holder = undefined;
  }

  onRole(host: string, role: RoleName, epoch: number): void {
    if (host !== this.#holder || epoch === 0 || role === "readonly") return;
    this.#holder = undefined;
    if (!this.#isSideGivenUp()) this.forgotten++;
  }
}
