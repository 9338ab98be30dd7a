/** Data that a recipe makes up itself, in the type that its client's reads have. */
import type { ZooKeeper } from "../../core/client/index.ts";

/** A Buffer on the same memory if the client has the option `buffers`. */
export function asRead<Bytes extends Uint8Array>(zk: ZooKeeper<Bytes> | undefined, bytes: Uint8Array): Bytes {
  return (zk?.buffers === true ? Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length) : bytes) as Bytes;
}

/** Empty data in place of null. */
export function orEmpty<Bytes extends Uint8Array>(zk: ZooKeeper<Bytes> | undefined, data: Bytes | null): Bytes {
  return data ?? asRead(zk, new Uint8Array(0));
}
