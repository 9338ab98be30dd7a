/**
 * Finds the process groups of a command and its descendants, including those that left its group, as `timeout` and
 * `setsid` do. Only ancestry counts: a process is never matched by name or environment, since another program may have
 * started it.
 */
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";

export interface ProcessRow {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** The POSIX session, which a process can only inherit or start. Where `ps` shows none, the process group. */
  readonly session: number;
  /** Its start time, which distinguishes it from a later process with the same id. */
  readonly started: string;
}

export class Descendants {
  /** By session id: the start time of the session's leader, once it has been seen. */
  #sessions: Map<number, string | undefined>;

  /** `root` leads a session of its own. */
  constructor(root: number) {
    this.#sessions = new Map([[root, undefined]]);
  }

  /** Call it regularly: a process in a new session can only be found while its parent lives. It is remembered from then on. */
  groupsIn(table: readonly ProcessRow[]): number[] {
    const rows = new Map(table.map((row) => [row.pid, row]));
    const sessions = new Set<number>();
    for (const [id, started] of this.#sessions) {
      const leader = rows.get(id);
      if (leader === undefined || leader.started === (started ?? leader.started)) sessions.add(id);
    }
    const found = new Set<number>();
    for (let before = -1; before < found.size;) {
      before = found.size;
      for (const { pid, parent, session } of table) {
        if (!sessions.has(session) && !found.has(parent)) continue;
        found.add(pid);
        sessions.add(session);
      }
    }
    const members = table.filter(({ pid }) => found.has(pid));
    // An empty session is forgotten, because an unrelated process can reuse its id.
    this.#sessions = new Map(members.map(({ session }) => [session, rows.get(session)?.started ?? "gone"]));
    // To kill(2), the groups 0 and 1 mean the caller's own group and every process.
    return [...new Set(members.map(({ group }) => group))].filter((group) => group > 1);
  }
}

let latest: { readonly at: number; readonly table: readonly ProcessRow[] } | undefined;

/** The live processes of this machine; undefined if they cannot be listed. A table that was read after `since` is reused. */
export function processTable(since: number = Infinity): readonly ProcessRow[] | undefined {
  if (latest !== undefined && latest.at > since) return latest.table;
  try {
    latest = { at: performance.now(), table: process.platform === "linux" ? readProc() : readPs() };
    return latest.table;
  } catch {
    return undefined;
  }
}

function readProc(): ProcessRow[] {
  return readdirSync("/proc").flatMap((name) => {
    if (!/^\d+$/.test(name)) return [];
    let stat: string;
    try {
      stat = readFileSync(`/proc/${name}/stat`, "latin1");
    } catch {
      // It has just exited.
      return [];
    }
    // The program's name comes first, and may have spaces and parentheses.
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    const [state, parent, group, session] = fields;
    // A process whose main thread has exited shows as a zombie while its other threads run.
    if (fields.length < 20 || (state === "Z" && Number(fields[17]) <= 1)) return [];
    return { pid: +name, parent: +parent!, group: +group!, session: +session!, started: fields[19]! };
  });
}

export function readPs(): ProcessRow[] {
  const columns = ["pid", "ppid", "pgid", "stat", "lstart"].flatMap((name) => ["-o", `${name}=`]);
  const text = execFileSync("ps", ["-A", ...columns], { encoding: "utf8", stdio: "pipe", maxBuffer: 1 << 26 });
  return [...text.matchAll(/^ *(\d+) +(\d+) +(\d+) +[^Z ]\S* +(.+)$/gm)].map(([, pid, parent, group, started]) => ({
    pid: +pid!,
    parent: +parent!,
    group: +group!,
    session: +group!,
    started: started!,
  }));
}
