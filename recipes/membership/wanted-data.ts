/**
 * The data that a `PersistentNode` should have. Only a client knows how long a request may be, and there may be no client
 * at the call. So earlier data is kept, to take the place of data that proves too long.
 */
import type { Data } from "../../core/client/index.ts";
import { bytesOf } from "../../core/client/operations.ts";
import { copyOf } from "../base/plain-node.ts";

export interface Version {
  readonly data: Data;
  readonly length: number;
  /** The latest earlier version that is shorter, until this one is written. */
  shorter: Version | undefined;
}

export class WantedData {
  latest: Version;
  /** The last refusal. It holds for all data of at least this length. */
  refusal: { readonly length: number; readonly error: unknown } | undefined;
  #refused: Version | undefined;

  constructor(data: Data) {
    this.latest = this.set(data);
  }

  /** Throws `BADARGUMENTS` for anything but data. */
  set(data: Data): Version {
    const length = bytesOf(data)?.length ?? 0;
    return (this.latest = { data: copyOf(data), length, shorter: shorterThan(length, this.latest) });
  }

  /** Whether the latest data is too long, and no earlier data could take its place. */
  get isRefused(): boolean {
    return this.latest === this.#refused;
  }

  /** Drops all data that is as long as the refused version, unless none would be left. */
  refuse({ length }: Version, error: unknown): void {
    const shorter = shorterThan(length, this.latest);
    if (shorter === undefined) this.#refused = this.latest;
    else this.latest = shorter;
    this.refusal = { length, error };
  }
}

function shorterThan(length: number, version: Version | undefined): Version | undefined {
  while (version !== undefined && version.length >= length) version = version.shorter;
  return version;
}
