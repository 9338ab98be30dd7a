/** What the name of a server's file says about it. */
const LOG_FILE = /^\w+\/version-2\/log\.[0-9a-f]+$/;
const SNAPSHOT_FILE = /^\w+\/version-2\/snapshot\.([0-9a-f]+)(?:\.gz|\.snappy)?$/;
const TEXT_FILE = /\/(\w+Epoch|rewriting|lineage)(\.tmp)?$/;
const EPOCH_FILE = /\/(acceptedEpoch|currentEpoch)(\.tmp)?$/;

export type EpochFile = "acceptedEpoch" | "currentEpoch";

export interface ParsedName {
  /** The path, with `log/` normalized to `data/`. */
  readonly name: string;
  readonly isLog: boolean;
  readonly isText: boolean;
  readonly snapshot: number | undefined;
  readonly epoch: EpochFile | undefined;
  /** An epoch file that is still being written, and is renamed afterwards. */
  readonly isTemporary: boolean;
}

export function parseName(name: string): ParsedName {
  const snapshot = SNAPSHOT_FILE.exec(name);
  const epoch = EPOCH_FILE.exec(name);
  return {
    name,
    isText: TEXT_FILE.test(name),
    isLog: LOG_FILE.test(name),
    snapshot: snapshot === null ? undefined : Number.parseInt(snapshot[1]!, 16),
    epoch: epoch?.[1] as EpochFile | undefined,
    isTemporary: epoch?.[2] !== undefined,
  };
}

/** `log/…` and `data/…` are one volume in some scenarios. In the others they never hold files of the same name. */
export function normalize(name: string): string {
  return name.startsWith("log/") ? `data/${name.slice(4)}` : name;
}
