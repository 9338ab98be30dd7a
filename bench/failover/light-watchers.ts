/** The light connections of the large size, spread evenly over the members, each with its share of the data watches. */
import { OpCode } from "../../core/protocol/op-codes.ts";
import { connect } from "../../net/client/client.ts";
import type { Ensemble, Member } from "../../test/interop/support/ensemble.ts";
import type { RawClient } from "../../test/interop/support/raw-client.ts";
import { connectLight, openMany } from "./light-sessions.ts";
import type { Share } from "./tally.ts";

export interface Size {
  readonly connections: number;
  readonly watches: number;
}

export interface LightTally {
  readonly lightDisconnected: Share;
  /** Of the watches of the connections that were kept. */
  readonly watchesLost: Share;
}

interface Watcher {
  readonly member: Member;
  readonly client: RawClient;
  readonly watched: readonly string[];
  readonly fired: readonly string[];
}

/** The watches share this many nodes, unless one connection needs more. */
const NODES = 1000;

export class LightWatchers {
  readonly #paths: readonly string[];
  readonly #watchers: readonly Watcher[];

  private constructor(paths: readonly string[], watchers: readonly Watcher[]) {
    this.#paths = paths;
    this.#watchers = watchers;
  }

  static async open({ members, connectString }: Ensemble, { connections, watches }: Size): Promise<LightWatchers> {
    const nodes = Math.min(watches, Math.max(NODES, Math.ceil(watches / connections)));
    const paths = Array.from({ length: nodes }, (_, i) => `/watched-${i}`);
    await using zk = await connect(connectString);
    await openMany(nodes, (i) => zk.create(paths[i]!));
    const firstWatchOf = (index: number): number => Math.floor((index * watches) / connections);
    const watchers = await openMany(connections, async (index) => {
      const member = members[index % members.length]!;
      const first = firstWatchOf(index);
      const watched = Array.from({ length: firstWatchOf(index + 1) - first }, (_, i) => paths[(first + i) % nodes]!);
      const fired: string[] = [];
      const client = await connectLight(member.clientPort, { onEvent: (path) => void fired.push(path) });
      await Promise.all(watched.map((path) => client.ask({ type: OpCode.getData, path, watch: true })));
      return { member, client, watched, fired };
    });
    return new LightWatchers(paths, watchers);
  }

  requireConnected(): void {
    if (this.#watchers.some(({ client }) => client.closed))
      throw new Error("a light connection closed before the signal");
  }

  /** Changes every watched node, and counts for the connections to the `survivors`. */
  async tally(survivors: readonly Member[]): Promise<LightTally> {
    const counted = this.#watchers.filter(({ member }) => survivors.includes(member));
    if (counted.some(({ fired }) => fired.length > 0))
      throw new Error("a watch fired although its node has not changed");
    for (const member of survivors) {
      await using zk = await connect(`127.0.0.1:${member.clientPort}`);
      if (member === survivors[0]) await openMany(this.#paths.length, (i) => zk.setData(this.#paths[i]!, "changed"));
      await zk.sync("/");
    }
    // Each member has applied the changes, so a connection's events come before the reply to its next request.
    await openMany(counted.length, (i) => counted[i]!.client.send({ type: OpCode.exists, path: "/", watch: false }));
    const kept = counted.filter(({ client }) => !client.closed);
    const lost = kept.flatMap(({ watched, fired }) => [...new Set(watched).difference(new Set(fired))]);
    return {
      lightDisconnected: { count: counted.length - kept.length, of: counted.length },
      watchesLost: { count: lost.length, of: kept.flatMap(({ watched }) => watched).length },
    };
  }

  [Symbol.dispose](): void {
    for (const { client } of this.#watchers) client.drop();
  }
}
