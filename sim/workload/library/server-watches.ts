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

  /** The first of `needed` whose events the server would not send. A persistent watch can stand in for a one-shot one. */
  findMissing<Needed extends Watch>(needed: Iterable<Needed>): Needed | undefined {
    const watches = this.#watches;
    const { heard } = this.#connection;
    for (const packet of heard.slice(this.#packetsRead)) {
      if (packet.kind === "event") watches.onEvent(packet.type, packet.path);
      else if (packet.kind === "reply") watches.onReply(packet.call);
      else watches.onRearmed(packet.watches);
    }
    this.#packetsRead = heard.length;
    for (const watch of needed) if (!kindsServing(watch).some((kind) => watches.has(kind, watch.path))) return watch;
    return undefined;
  }
}

function kindsServing(watch: Watch): readonly Watch["kind"][] {
  if (isPersistent(watch)) return [watch.kind];
  return watch.kind === "child" ? ["child", "persistent"] : ["data", "exists", "persistent", "persistent recursive"];
}
