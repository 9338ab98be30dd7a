/** A naive lock: it retries any call after a connection loss, ignores session expiry, and tries a release once. */
import type { Adapter, Session } from "./adapter.ts";
import { isCode } from "./adapter.ts";
import type { Closable, Held, Lock, Recipe } from "./recipes.ts";

export function naiveLock(client: Adapter): Recipe<Lock> {
  return async (its, path, asked) => new NaiveLocksmith(await client.connect(its, asked), path);
}

export class NaiveLocksmith implements Lock, Closable {
  readonly #zk: Session;
  readonly #path: string;

  constructor(zk: Session, path: string) {
    this.#zk = zk;
    this.#path = path;
  }

  async acquire(): Promise<Held> {
    return this.standBehind(await again(() => this.#zk.create(`${this.#path}/lock-`, "", "ephemeral_sequential")));
  }

  acquireWithin(patience: number): Promise<Held | undefined> {
    return Promise.race([
      this.acquire(),
      new Promise<undefined>((resolve) => setTimeout(() => resolve(undefined), patience)),
    ]);
  }

  close(): Promise<void> {
    return this.#zk.close();
  }

  #holding(own: string): Held {
    return {
      held: true,
      release: () => this.#zk.delete(own).catch(() => {}),
      write: async (path, data) => void (await again(() => this.#zk.set(path, data))),
    };
  }

  /** Waits for the turn of a node that exists. */
  async standBehind(own: string): Promise<Held> {
    for (;;) {
      const names = byNumber(await again(() => this.#zk.children(this.#path)));
      const before = names[names.indexOf(own.slice(this.#path.length + 1)) - 1];
      if (before === undefined) return this.#holding(own);
      await changeOf(this.#zk, `${this.#path}/${before}`);
    }
  }
}

/** The first child by its number. */
export async function firstOf(zk: Session, path: string): Promise<string | undefined> {
  const [first] = byNumber(await again(() => zk.children(path)));
  return first && `${path}/${first}`;
}

function byNumber(names: readonly string[]): string[] {
  const numberOf = (name: string): string => name.slice(name.lastIndexOf("-"));
  return names.toSorted((a, b) => (numberOf(a) < numberOf(b) ? -1 : 1));
}

/** Resolves when a node is gone or has changed. */
export async function changeOf(zk: Session, path: string): Promise<void> {
  let changed = (): void => {};
  const change = new Promise<void>((resolve) => (changed = resolve));
  if ((await again(() => zk.exists(path, changed))) !== undefined) await change;
}

/** Makes a call until it has an answer. */
export async function again<T>(call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!isCode(error, "CONNECTIONLOSS")) throw error;
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }
}
