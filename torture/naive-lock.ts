/** A naive lock: it retries any call after a connection loss, ignores session expiry, and tries a release once. */
import type { Adapter } from "./adapter.ts";
import type { Session, Watch } from "./session.ts";
import { isCode } from "./adapter.ts";
import type { Closable, Held, Lock, Recipe } from "./recipes.ts";

export function naiveLock(client: Adapter): Recipe<Lock> {
  return async (env, path, options) => new NaiveLock(await client.connect(env, options), path);
}

export class NaiveLock implements Lock, Closable {
  readonly #zk: Session;
  readonly #path: string;

  constructor(zk: Session, path: string) {
    this.#zk = zk;
    this.#path = path;
  }

  async acquire(): Promise<Held> {
    return this.awaitTurn(await retrying(() => this.#zk.create(`${this.#path}/lock-`, "", "ephemeral_sequential")));
  }

  acquireWithin(timeoutMs: number): Promise<Held | undefined> {
    return Promise.race([
      this.acquire(),
      new Promise<undefined>((resolve) => setTimeout(() => resolve(undefined), timeoutMs)),
    ]);
  }

  close(): Promise<void> {
    return this.#zk.close();
  }

  #holding(own: string): Held {
    return {
      held: true,
      release: () => this.#zk.delete(own).catch(() => {}),
      write: async (path, data) => void (await retrying(() => this.#zk.set(path, data))),
    };
  }

  /** Waits until the node `own` is first in the queue. */
  async awaitTurn(own: string): Promise<Held> {
    for (;;) {
      const names = byNumber(await retrying(() => this.#zk.children(this.#path)));
      const before = names[names.indexOf(own.slice(this.#path.length + 1)) - 1];
      if (before === undefined) return this.#holding(own);
      await changeOf(this.#zk, `${this.#path}/${before}`);
    }
  }
}

/** The child with the lowest sequence number. */
export async function firstOf(zk: Session, path: string): Promise<string | undefined> {
  const [first] = byNumber(await retrying(() => zk.children(path)));
  return first && `${path}/${first}`;
}

function byNumber(names: readonly string[]): string[] {
  const numberOf = (name: string): string => name.slice(name.lastIndexOf("-"));
  return names.toSorted((a, b) => (numberOf(a) < numberOf(b) ? -1 : 1));
}

/** Resolves when a node is gone or has changed. */
export async function changeOf(zk: Session, path: string): Promise<void> {
  const { result, fired } = await readAndWatch((watch) => zk.exists(path, watch));
  if (result !== undefined) await fired;
}

/** Makes a read that sets a watch, with retries. `fired` resolves when that watch fires. */
export async function readAndWatch<T>(
  read: (watch: Watch) => Promise<T>,
): Promise<{ result: T; fired: Promise<void> }> {
  let watch: Watch = () => {};
  const fired = new Promise<void>((resolve) => (watch = resolve));
  return { result: await retrying(() => read(watch)), fired };
}

export function succeeds(call: Promise<unknown>): Promise<boolean> {
  return call.then(
    () => true,
    () => false,
  );
}

/** Repeats a call after each connection loss. */
export async function retrying<T>(call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!isCode(error, "CONNECTIONLOSS")) throw error;
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }
}
