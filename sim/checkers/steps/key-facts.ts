/** What has happened to the servers' files `sessionKey`, and so what the guards about passwords may allow. */
import type { DiskOutcome } from "../../../core/actor.ts";
import { DATA_ROOT } from "../../../core/storage/disk/listing.ts";
import { KEY_FILE } from "../../../core/storage/member/key-file.ts";
import { DefaultMap } from "../../base/default-map.ts";
import type { DiskRequest } from "../../world/disk/disk.ts";

/** The contents of one host's file. A restart may find either of the last two. */
interface Contents {
  appended?: string;
  renamed?: string | undefined;
  durable?: string | undefined;
}

export class KeyFacts {
  /** A server has run with `secretSessionPasswords=false`, or a peer that takes no key has connected. */
  hasObstacle = false;
  /** A write of the file has failed, or a server has led without the file that it had stored. */
  isKeyLost = false;
  readonly #contents = new DefaultMap<string, Contents>(() => ({}));
  /** The hosts that have lost their file, and have not been synchronized by a leader since. */
  readonly #lacking = new Set<string>();

  onSynced(host: string): void {
    this.#lacking.delete(host);
  }

  onDiskOp(host: string, { verb, name, bytes }: DiskRequest, outcome: DiskOutcome): void {
    const isDirectorySync = verb === "syncDirectory" && name === DATA_ROOT;
    if (!isDirectorySync && !name.startsWith(KEY_FILE)) return;
    const contents = this.#contents.of(host);
    const hasFailed = outcome.kind === "failed" && outcome.error !== "missing";
    if (name === KEY_FILE) {
      const found = outcome.kind === "read" ? String(outcome.bytes) : undefined;
      if (hasFailed || (found !== contents.durable && found !== contents.renamed)) this.#lacking.add(host);
    } else if (hasFailed) this.isKeyLost ||= !isDirectorySync || contents.renamed !== contents.durable;
    else if (isDirectorySync) contents.durable = contents.renamed;
    else if (verb === "append") contents.appended = String(bytes);
    else if (verb === "rename") contents.renamed = contents.appended;
    if (verb === "append") this.isKeyLost ||= this.#lacking.has(host);
  }
}
