/**
 * `fetch` in a simulated process is Node's own, with a dispatcher on `node:http`. The default dispatcher shares its
 * connections and one coarse timer among all callers, so a run would depend on the runs before it.
 */
import http from "node:http";
import https from "node:https";
import { pipeline } from "node:stream";
import { wrapIfPresent } from "./patch.ts";
import type { ProcessActor } from "./process-actor.ts";
import { running } from "./process-actor.ts";

interface DispatchOptions {
  readonly origin: string;
  readonly path: string;
  readonly method: string;
  readonly headers: http.OutgoingHttpHeaders;
  readonly body: AsyncIterable<Uint8Array> | null;
}

/** undici's handler. It has the first five methods up to version 7, and the others since. */
interface Handler {
  onConnect?(abort: (reason?: Error) => void): void;
  onHeaders?(status: number, rawHeaders: Buffer[], resume: () => void, statusText: string): unknown;
  onData?(chunk: Buffer): boolean | undefined;
  onComplete?(trailers: Buffer[]): void;
  onError?(error: Error): void;
  onRequestStart?(controller: object): void;
  onResponseStart?(controller: object, status: number, headers: object, statusText: string): void;
  onResponseData?(controller: object, chunk: Buffer): void;
  onResponseEnd?(controller: object, trailers: object): void;
  onResponseError?(controller: object, error: Error): void;
}

const DISPATCHERS: readonly symbol[] = [1, 2].map((version) => Symbol.for(`undici.globalDispatcher.${version}`));
// undici's defaults, in milliseconds.
const KEEP_ALIVE = 4000;
const RESPONSE_TIMEOUT = 300_000;
const AGENT = new http.Agent({ keepAlive: true, timeout: KEEP_ALIVE });

export function installFetch(): void {
  wrapIfPresent(globalThis, "fetch", async (process, real, [input, init]) => {
    if (isMocked()) return real(input, init);
    const options = init as RequestInit | undefined;
    const dispatcher = options?.dispatcher ??
      chosenDispatcher(process) ?? { dispatch: options?.body instanceof FormData ? dispatchForm : dispatch };
    const response = await (init instanceof Request
      ? real(new Request(input as string, init), { dispatcher, signal: init.signal })
      : real(input, { ...options, dispatcher }));
    process.retained.push(input, init, response);
    return response;
  });
}

/** The test has installed undici's MockAgent. */
function isMocked(): boolean {
  return DISPATCHERS.some((key) => Reflect.get(globalThis, key)?.isMockActive);
}

/** What the process has passed to `setGlobalDispatcher`. undici itself sets the first one, while it loads. */
function chosenDispatcher({ dispatchers }: ProcessActor): unknown {
  // As in Node, fetch ignores a dispatcher of the first major interface.
  return dispatchers.get(DISPATCHERS[1]!)?.slice(1).at(-1);
}

/** The `globalThis` of a copy of undici that a process has loaded. Each process has its own global dispatcher. */
export const UNDICI_GLOBAL: object = new Proxy(
  {},
  {
    get(own, key) {
      if (!DISPATCHERS.includes(key as symbol) || isMocked()) return Reflect.get(globalThis, key) as unknown;
      return (
        running()
          ?.dispatchers.get(key as symbol)
          ?.at(-1) ?? Reflect.get(own, key)
      );
    },
    has: (_, key) => key in globalThis,
    set: (_, key, value) => Reflect.set(globalThis, key, value),
    defineProperty(own, key, descriptor) {
      if (!DISPATCHERS.includes(key as symbol))
        return (
          Reflect.defineProperty(globalThis, key, descriptor) &&
          (descriptor.configurable !== false || Reflect.defineProperty(own, key, descriptor))
        );
      const dispatchers = running()?.dispatchers;
      dispatchers?.set(key as symbol, [...(dispatchers.get(key as symbol) ?? []), descriptor.value]);
      // A proxy can report a non-configurable property only if its target has it.
      return Reflect.defineProperty(own, key, { ...descriptor, value: undefined });
    },
  },
);

/** Returns a function that tells whether a shared copy of undici has replaced the real global dispatcher since. */
export function watchGlobalDispatcher(): () => boolean {
  const before = Reflect.get(globalThis, DISPATCHERS[0]!) as unknown;
  return () => before !== undefined && before !== Reflect.get(globalThis, DISPATCHERS[0]!) && !isMocked();
}

function dispatchForm(options: DispatchOptions, handler: Handler): boolean {
  return dispatch(withSeededBoundary(options), handler);
}

/** undici may have captured the real `randomInt` before it was patched. It never splits a boundary between chunks. */
function withSeededBoundary(options: DispatchOptions): DispatchOptions {
  const { headers, body } = options;
  const type = String(headers["content-type"]);
  const boundary = /formdata-undici-\d+/.exec(type)?.[0];
  if (boundary === undefined || !body) return options;
  const seeded = boundary.replace(/\d/g, () => String(Math.floor(Math.random() * 10)));
  async function* rewrite(): AsyncIterable<Uint8Array> {
    for await (const chunk of body!)
      yield Buffer.from(Buffer.from(chunk).toString("latin1").replaceAll(boundary!, seeded), "latin1");
  }
  return { ...options, headers: { ...headers, "content-type": type.replace(boundary, seeded) }, body: rewrite() };
}

function dispatch({ origin, path, method, headers, body }: DispatchOptions, handler: Handler): boolean {
  const options = { path, method, headers, timeout: RESPONSE_TIMEOUT };
  const request = origin.startsWith("https:")
    ? https.request(origin, options)
    : http.request(origin, { ...options, agent: AGENT });
  let response: http.IncomingMessage | undefined;
  let isSettled = false;
  const abort = (error: Error = new Error("Request aborted")): void => {
    if (isSettled) return;
    isSettled = true;
    request.destroy();
    handler.onError?.(error);
    handler.onResponseError?.(controller, error);
  };
  const controller = {
    abort,
    pause: () => void response?.pause(),
    resume: () => void response?.resume(),
    rawHeaders: [] as Buffer[],
  };
  request.on("error", abort);
  request.on("timeout", () =>
    abort(Object.assign(new Error("Timeout Error"), { code: `UND_ERR_${response ? "BODY" : "HEADERS"}_TIMEOUT` })),
  );
  request.on("response", (incoming) => {
    response = incoming.on("error", abort);
    const { statusCode = 0, statusMessage = "" } = incoming;
    controller.rawHeaders = incoming.rawHeaders.map((text) => Buffer.from(text, "latin1"));
    handler.onHeaders?.(statusCode, controller.rawHeaders, controller.resume, statusMessage);
    handler.onResponseStart?.(controller, statusCode, incoming.headers, statusMessage);
    incoming.on("data", (chunk: Buffer) => {
      if (isSettled) return;
      if (handler.onData?.(chunk) === false) incoming.pause();
      handler.onResponseData?.(controller, chunk);
    });
    incoming.on("end", () => {
      if (isSettled) return;
      isSettled = true;
      handler.onComplete?.([]);
      handler.onResponseEnd?.(controller, incoming.trailers);
    });
  });
  handler.onConnect?.(abort);
  handler.onRequestStart?.(controller);
  if (body) pipeline(body, request, (error) => void (error && response === undefined && abort(error)));
  else request.end();
  return true;
}
