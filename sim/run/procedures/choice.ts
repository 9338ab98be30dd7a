/**
 * Follows the operator's last choice between two ensembles. A member forgets its command when it begins to serve. If no
 * member has given up its side, the command has changed nothing, and the runbook has the operator repeat it.
 */
import type { RoleName, ServerMark } from "../../../core/actor.ts";
import type { Observer } from "../../faults/fact-listener.ts";

export class Choice implements Observer {
  /** The last command, until a member sets its history aside. `holder` is the member that was given it. */
  #open: { readonly holder: string; hasBegunToServe: boolean } | undefined;
  readonly #isSideGivenUp: () => boolean;

  /** `isSideGivenUp`: some member's disk records that it is to set its history aside. */
  constructor(isSideGivenUp: () => boolean) {
    this.#isSideGivenUp = isSideGivenUp;
  }

  get isForgotten(): boolean {
    return this.#open?.hasBegunToServe === true && !this.#isSideGivenUp();
  }

  onCommand(holder: string): void {
    this.#open = { holder, hasBegunToServe: false };
  }

  onMark(_host: string, mark: ServerMark): void {
    if (mark === "historySetAside") this.#open = undefined;
  }

  onRole(host: string, role: RoleName, epoch: number): void {
    if (host === this.#open?.holder && epoch > 0 && role !== "readonly") this.#open.hasBegunToServe = true;
  }
}
