/** The watches that a server has for one connection of the client library, as far as the packets show. */
import type { Connection } from "../history.ts";
import type { Watch } from "../steps.ts";
import { ClientWatches, isPersistent } from "../watches.ts";

export class ServerWatches {
  readonly #connection: Connection;
  readonly #watches: ClientWatches = new ClientWatches();
  #packetsRead = 0;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Reads the packets since the last call, and returns the paths at which they may have ended a watch. */
  update(): string[] {
    const watches = this.#watches;
    const { heard } = this.#connection;
    const paths: string[] = [];
    for (const packet of heard.slice(this.#packetsRead)) {
      if (packet.kind === "event") {
        watches.onEvent(packet.type, packet.path);
        paths.push(packet.path);
      } else if (packet.kind === "reply") {
        watches.onReply(packet.call);
        if (packet.call.request.op === "removeWatches") paths.push(packet.call.request.path);
      } else watches.onRearmed(packet.watches);
    }
    this.#packetsRead = heard.length;
    return paths;
  }

  /** Whether the server would send the watch's events. A persistent watch can stand in for a one-shot one. */
  serves(watch: Watch): boolean {
    return kindsServing(watch).some((kind) => this.#watches.has(kind, watch.path));
  }
}

function kindsServing(watch: Watch): readonly Watch["kind"][] {
  if (isPersistent(watch)) return [watch.kind];
  return watch.kind === "child" ? ["child", "persistent"] : ["data", "exists", "persistent", "persistent recursive"];
}
