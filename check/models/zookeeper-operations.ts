/** The operations of the model of ZooKeeper's nodes, and their results. */

/** A write, alone or in a multi. `version` is the expected version; omitted or -1 matches any. */
export type NodeWrite =
  | {
      readonly f: "create";
      readonly path: string;
      /** Only worth giving if the history reads it. */
      readonly data?: string;
      /** The server appends a number. */
      readonly sequential?: boolean;
      /** The owning session, which makes the node ephemeral. */
      readonly session?: string;
    }
  | { readonly f: "setData"; readonly path: string; readonly data?: string; readonly version?: number }
  | { readonly f: "delete"; readonly path: string; readonly version?: number }
  | { readonly f: "check"; readonly path: string; readonly version?: number };

/** An operation of the `zookeeper` model. */
export type ZooKeeperInput =
  | NodeWrite
  | { readonly f: "multi"; readonly operations: readonly NodeWrite[] }
  | { readonly f: "closeSession"; readonly session: string }
  | { readonly f: "getData" | "exists"; readonly path: string };

/** A reply in the `zookeeper` model. Omitted fields are not checked. */
export interface ZooKeeperOutput {
  /** ZooKeeper's name of the error; then nothing happened. */
  readonly error?: string;
  /** The index of the operation that failed a multi. */
  readonly failed?: number;
  /** The path that a create returned. */
  readonly path?: string;
  /** The data version after a setData, or as read. */
  readonly version?: number;
  /** The data read. */
  readonly data?: string;
  /** The results of a multi that succeeded. */
  readonly results?: readonly ZooKeeperOutput[];
}
