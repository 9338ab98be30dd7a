/** Signals a command's process together with its descendants, and kills them even if this process is killed. */
import type { ChildProcess } from "node:child_process";
import { spawn } from "node:child_process";
import { Descendants, processTable } from "./descendants.ts";

const SCAN_MS = 250;
/** A script that kills the groups in its last input line when its input closes, that is, when this process is gone. */
const WATCHDOG = 'groups="-$0"; while read -r line; do groups=$line; done; for g in $groups; do kill -9 "$g"; done';
/** Bounds the race with a command that keeps forking into new groups. */
const STOP_ROUNDS_MAX = 10;

export class ProcessTree {
  /** Resolves after {@link kill}. */
  readonly closed: Promise<unknown>;
  readonly #descendants: Descendants;
  readonly #watchdog: ChildProcess;
  readonly #timer: NodeJS.Timeout;
  #groups: readonly number[];
  #scannedAt = performance.now();
  #killed = false;

  /** `root` was spawned detached. */
  constructor(root: number) {
    this.#descendants = new Descendants(root);
    this.#groups = [root];
    const watchdog = spawn("/bin/sh", ["-c", WATCHDOG, String(root)], {
      stdio: ["pipe", "ignore", "ignore"],
      detached: true,
    });
    watchdog.stdin.on("error", () => {});
    this.#watchdog = watchdog;
    this.closed = new Promise((resolve) => watchdog.once("close", resolve).once("error", resolve));
    // Concurrent instances of a command share one reading of the process table.
    this.#timer = setInterval(() => this.scan(this.#scannedAt), SCAN_MS).unref();
  }

  hasMembers(): boolean {
    this.scan();
    return this.#groups.length > 0;
  }

  /** Looks for new descendants, in a process table that was read after `since`. */
  scan(since: number = Infinity): void {
    if (this.#killed) return;
    const table = processTable(since);
    this.#scannedAt = performance.now();
    // Without a table, only the command's own group is known, and the signal 0 tells whether it has members.
    const groups = table ? this.#descendants.groupsIn(table) : this.#groups.filter((group) => send(group, 0));
    if (String(groups) !== String(this.#groups))
      this.#watchdog.stdin!.write(`${groups.map((group) => -group).join(" ")}\n`);
    this.#groups = groups;
  }

  signal(signal: "SIGTERM" | "SIGCONT"): void {
    this.scan();
    for (const group of this.#groups) send(group, signal);
  }

  stop(): void {
    const stopped = new Set<number>();
    for (let round = 0; round < STOP_ROUNDS_MAX; round++) {
      this.scan();
      const running = this.#groups.filter((group) => !stopped.has(group));
      if (running.length === 0) return;
      for (const group of running) send(group, "SIGSTOP");
      for (const group of running) stopped.add(group);
    }
  }

  kill(): void {
    // Stopped first, so that no parent dies before its children are known.
    this.stop();
    for (const group of this.#groups) send(group, "SIGKILL");
    this.#killed = true;
    this.#groups = [];
    clearInterval(this.#timer);
    this.#watchdog.kill("SIGKILL");
  }
}

/** False if the group is empty, or belongs to another user. */
function send(group: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(-group, signal);
  } catch {
    return false;
  }
}
