/**
 * Gives `Sessions` the client that its `open` function makes, before the client has connected, so that it can report
 * failed attempts and end them.
 */

/** A client's attempts to connect. */
export interface Attempts {
  /** How often a server has closed the connection in the handshake. It then has no quorum, or is behind the client. */
  readonly refusedHandshakes: number;
  /** Drops the option `lastZxidSeen`, unless the client has been connected. */
  forgetZxid(): void;
}

/** Both return whether the client replaces an earlier session. */
interface Opener<Client> {
  (zk: Client, attempts: Attempts): boolean;
  readonly hasHadSession?: () => boolean;
}

/** The key of an {@link Opener} among a client's options. A symbol, so that it replaces no option of the application. */
export const OPENER: unique symbol = Symbol.for("vivarium.opener");

let current: Opener<never> | undefined;

/** Also passes `opener` the first client that `open` makes before it returns, since `open` may ignore its argument. */
export function withOpener<Client, T>(opener: Opener<Client>, open: () => T): T {
  const outer = current;
  current = opener;
  try {
    return open();
  } finally {
    current = outer;
  }
}

/** As {@link notifyOpener}'s result, before the client exists. */
export function isSuccessor(options: object): boolean {
  return openerOf(options)?.hasHadSession?.() === true;
}

function openerOf(options: object): Opener<object> | undefined {
  return (Reflect.get(options, OPENER) ?? current) as Opener<object> | undefined;
}

export function notifyOpener(zk: object, options: object, attempts: Attempts): boolean {
  const opener = openerOf(options);
  current = undefined;
  return opener?.(zk, attempts) === true;
}
