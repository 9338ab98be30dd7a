/**
 * Decides whether the other members can tell that a voter has lost its disk. They can if every quorum
 * includes a voter whose disk lists it as joined. After such a loss, only the checks of that voter's own disk are
 * suspended. A voter stops being empty when it writes a currentEpoch (`adopted`).
 */
import type { EnsembleConfig, ServerConfig } from "../../../core/config.ts";
import { decodeUtf8 } from "../../../core/jute/utf8.ts";
import { JOINED_MEMBERS } from "../../../core/server/joined-members.ts";
import type { Electorate } from "../../ensemble/electorate.ts";
import type { Disk } from "../../world/disk/disk.ts";
import { nameOf } from "../../base/names.ts";

export function joinedOn(disk: Disk): string[] {
  const file = disk.file(JOINED_MEMBERS);
  const bytes = file?.read(0, file.filled) ?? new Uint8Array(0);
  return (decodeUtf8(bytes, 0, bytes.length).match(/\d+/g) ?? []).map((id) => nameOf(Number(id)));
}

type Settings = Partial<EnsembleConfig & ServerConfig>;

export class Wipes {
  /** A voter was empty while a quorum did not know that it had ever joined. */
  isUndetectable = false;
  readonly #electorate: Electorate;
  readonly #diskOf: (host: string) => Disk;
  /** Voters that have adopted no epoch since they lost their disks. */
  readonly #empty = new Set<string>();
  readonly #settings: Settings;

  constructor(electorate: Electorate, diskOf: (host: string) => Disk, settings: Settings = {}) {
    this.#settings = settings;
    this.#electorate = electorate;
    this.#diskOf = diskOf;
  }

  wiped(host: string): void {
    if (this.#electorate.voters.includes(host)) this.#empty.add(host);
  }

  adopted(host: string): void {
    this.#empty.delete(host);
  }

  /** Call it whenever a disk may have lost something. */
  check(): void {
    for (const host of this.#empty) {
      const unaware = this.#electorate.voters.filter((voter) => !joinedOn(this.#diskOf(voter)).includes(host));
      if (this.#waitsForWitness(unaware)) continue;
      this.isUndetectable ||= this.#electorate.isQuorum(new Set([host, ...unaware]));
    }
  }

  /** Whether an empty voter abstains until it hears a voter that lists it, although only `unaware` voters run. */
  #waitsForWitness(unaware: readonly string[]): boolean {
    const { recoverFromBestCopy, emptyStartNeedsAllVoters, dbAutocreate } = this.#settings;
    const withHistory = unaware.filter((voter) => !this.#empty.has(voter));
    const mayHaveLeader = this.#electorate.isQuorum(new Set(withHistory));
    // Without a database, it waits for a leader.
    if (dbAutocreate === false) return !mayHaveLeader;
    if (unaware.length === this.#electorate.voters.length) return false;
    if (recoverFromBestCopy === true) return withHistory.length === 0;
    return emptyStartNeedsAllVoters === true && !mayHaveLeader;
  }
}
