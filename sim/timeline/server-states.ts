/** Each server's role, epoch and last zxids during a run, computed from the events that it reported. */
import { formatZxid } from "../base/names.ts";
import type { RunEvent } from "./event-log.ts";
import { list } from "../base/text.ts";

export interface ServerState {
  readonly server: string;
  is: "down" | "looking" | "following" | "leading" | "observing" | "read-only" | "standalone";
  /** 0 while it looks for a leader. */
  epoch: number;
  /** The newest zxid that it has logged or received. */
  last: number;
  /** The newest zxid that it knows to be committed. */
  committed: number;
}

export class ServerStates {
  readonly #servers: Map<string, ServerState> = new Map();

  readonly #standalone: boolean;

  constructor(servers: readonly string[], standalone = false) {
    this.#standalone = standalone;
    for (const server of servers) {
      this.#servers.set(server, { server, is: "down", epoch: 0, last: 0, committed: 0 });
    }
  }

  get all(): readonly Readonly<ServerState>[] {
    return [...this.#servers.values()];
  }

  on(event: RunEvent): void {
    const server = "host" in event ? this.#servers.get(event.host) : undefined;
    if (server === undefined) return;
    if (event.kind === "ended") Object.assign(server, { is: "down", epoch: 0 });
    if (event.kind === "role") {
      const { role, epoch } = event;
      Object.assign(server, { is: epoch === 0 ? "looking" : role === "readonly" ? "read-only" : role, epoch });
    }
    if (!("zxid" in event)) return;
    const [name, { zxid }] = [event.kind === "txn" ? event.step : event.kind, event];
    if (name === "logged" || name === "recovered") server.last = Math.max(0, zxid);
    // The txns of a DIFF are still to come.
    else if (event.kind === "synced" && event.how !== "diff") server.last = zxid;
    else if (name === "committed") {
      server.committed = zxid;
      // An observer may keep no log.
      server.last = Math.max(server.last, zxid);
    }
    if (name === "recovered") server.committed = 0;
    if (this.#standalone && (name === "recovered" || name === "durable"))
      Object.assign(server, { is: "standalone", committed: zxid });
  }

  /** One clause: "server2 leads epoch 3, server1 follows, server3 is down". */
  format(): string {
    const clauses: string[] = [];
    const add = (is: ServerState["is"], one: string, more = one): void => {
      const names = this.all.filter((state) => state.is === is).map(({ server }) => server);
      if (names.length > 0) clauses.push(`${list(names)} ${names.length === 1 ? one : more}`);
    };
    for (const { server, is, epoch } of this.all) if (is === "leading") clauses.push(`${server} leads epoch ${epoch}`);
    add("following", "follows", "follow");
    add("observing", "observes", "observe");
    add("looking", "looks for a leader", "look for a leader");
    add("read-only", "serves reads only", "serve reads only");
    add("standalone", "is serving");
    add("down", "is down", "are down");
    return clauses.join(", ");
  }

  lines(): string[] {
    return this.all.map(({ server, is, epoch, last, committed }) => {
      const where = epoch > 0 ? ` in epoch ${epoch}` : "";
      const has = is === "down" ? "" : `has ${formatZxid(last)}, committed ${formatZxid(committed)}`;
      return `${server.padEnd(9)} ${`${is}${where}`.padEnd(24)} ${has}`.trimEnd();
    });
  }
}
