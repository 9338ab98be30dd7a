/**
 * Reads an established TLS connection into the host's shared buffer, which saves a new buffer for each record. Like
 * bare-socket.ts, it uses a handle that Node does not document. Node and OpenSSL still do the handshake, verify the
 * certificates and decrypt the records, and the `TLSSocket` still handles pauses, errors and the end of the stream.
 */
import type { Socket } from "node:net";

/** The members of Node's TLSWrap that are used. */
export interface TlsHandle {
  /** Counts decrypted bytes. */
  readonly bytesRead: number;
  /** If this is false, the socket calls `readStart` when it wants more. */
  reading?: boolean;
  onread: () => Uint8Array | undefined;
  useUserBuffer(buffer: Uint8Array): void;
  readStop(): number;
}

export const TLS_METHODS: readonly string[] = ["onread", "useUserBuffer", "readStop"];

/**
 * Calls `read` when `length` bytes are at the start of `buffer`. Bytes that have to wait still come as `data` events,
 * in order. If this throws, the socket is unchanged.
 */
export function readDirectly(
  socket: Socket,
  handle: TlsHandle,
  buffer: Uint8Array,
  read: (length: number) => void,
): void {
  const { onread } = handle;
  const deliver = (length: number): void => {
    if (socket.readableFlowing === true && socket.readableLength === 0) return read(length);
    // OpenSSL delivers the records that it has even after a pause, so the stream keeps a copy.
    const hasRoom = socket.push(Buffer.from(buffer.subarray(0, length)));
    if (hasRoom || socket.destroyed) return;
    handle.reading = false;
    handle.readStop();
  };
  let total = handle.bytesRead;
  handle.onread = () => {
    const length = handle.bytesRead - total;
    total += length;
    // Without bytes, the stream has ended or failed.
    if (length === 0) onread.call(handle);
    else if (!socket.destroyed) deliver(length);
  };
  try {
    // Last, because it cannot be undone.
    handle.useUserBuffer(buffer);
  } catch (error) {
    handle.onread = onread;
    throw error;
  }
}
