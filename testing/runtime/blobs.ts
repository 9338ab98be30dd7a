/** Node reads a blob with real immediates, and that of a file on threads which the kit cannot see. */
import { Blob } from "node:buffer";
import fs from "node:fs";
import { ReadableStream, TextDecoderStream } from "node:stream/web";
import { wrap, wrapIfPresent } from "./patch.ts";
import type { ProcessActor } from "./process-actor.ts";

type Bytes = ReadableStream<Uint8Array<ArrayBuffer>>;

export function installBlobs(): void {
  wrap(Blob.prototype, "stream", (process, real) => holdingTime(process, real() as Bytes));
  wrapIfPresent<Blob>(Blob.prototype, "textStream", (_process, _real, _args, blob) =>
    blob.stream().pipeThrough(new TextDecoderStream()),
  );
  const inMemory = (blob: unknown, file: unknown): Blob =>
    new Blob([fs.readFileSync(file as string)], { type: (blob as Blob).type });
  wrap(fs, "openAsBlob", (_process, real, args) =>
    (real(...args) as Promise<Blob>).then((blob) => inMemory(blob, args[0])),
  );
  wrapIfPresent(fs, "openAsBlobSync", (_process, real, args) => inMemory(real(...args), args[0]));
}

/** Virtual time waits for each read of `source`. */
function holdingTime(process: ProcessActor, source: Bytes): Bytes {
  const reader = source.getReader();
  return new ReadableStream({
    type: "bytes",
    async pull(controller) {
      const read = reader.read();
      process.awaitIo("Blob.stream", () => Promise.allSettled([read]).then(() => () => {}));
      const { done, value } = await read;
      if (!done) return controller.enqueue(value);
      controller.close();
      (controller.byobRequest as { respond(bytes: number): void } | null | undefined)?.respond(0);
    },
    cancel: (reason) => reader.cancel(reason),
  });
}
