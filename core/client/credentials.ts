/**
 * The application's credentials. Servers keep them per connection, so all are sent again on each new one (Java:
 * ClientCnxn's authInfo). All auth replies have the same xid, so they are matched by order.
 */
import type { Completion } from "./calls.ts";
import type { Credentials } from "./config.ts";
import type { ZooKeeperError } from "./errors.ts";
import type { Audit } from "../verify.ts";

interface Entry extends Credentials {
  /** The calls that wait for acceptance. They survive a lost connection, because the entry is sent again. */
  waiting: Completion<void>[];
  accepted: boolean;
}

export class CredentialStore {
  readonly #entries: Entry[] = [];
  /** The number of entries that the server has answered on this connection. */
  #answered = 0;
  readonly #initialCount: number;

  constructor(initial: readonly Credentials[]) {
    this.#initialCount = initial.length;
    for (const { scheme, auth } of initial) this.#entries.push({ scheme, auth, waiting: [], accepted: false });
  }

  /** Returns whether it is new, and so has to be sent. */
  add(credentials: Credentials, completion: Completion<void>): boolean {
    const known = this.#entries.find((entry) => sameCredentials(entry, credentials));
    if (known?.accepted === true) completion.resolve();
    else if (known !== undefined) known.waiting.push(completion);
    else this.#entries.push({ ...credentials, waiting: [completion], accepted: false });
    return known === undefined;
  }

  /** Copies of those that were added after construction and accepted. */
  added(): Credentials[] {
    const accepted = this.#entries.slice(this.#initialCount).filter((entry) => entry.accepted);
    return accepted.map(({ scheme, auth }) => ({ scheme, auth: Uint8Array.from(auth) }));
  }

  /** Returns all credentials, to be sent on a new connection. */
  startOver(): readonly Credentials[] {
    this.#answered = 0;
    return this.#entries;
  }

  /** The server accepted the next entry. False if none was waiting for a reply. */
  accepted(): boolean {
    const entry = this.#entries[this.#answered];
    if (entry === undefined) return false;
    this.#answered++;
    entry.accepted = true;
    for (const completion of entry.waiting) completion.resolve();
    entry.waiting = [];
    return true;
  }

  /** The client has ended. */
  fail(error: ZooKeeperError): void {
    for (const entry of this.#entries) {
      for (const completion of entry.waiting) completion.reject(error);
      entry.waiting = [];
    }
  }

  /** @internal */
  verify(audit: Audit, isEnded: boolean): void {
    for (const [i, { accepted, waiting }] of this.#entries.entries()) {
      audit.holds(accepted || i >= this.#answered, "answered credentials are accepted");
      audit.holds(waiting.length === 0 || !(accepted || isEnded), "no call waits for settled credentials");
    }
  }
}

function sameCredentials(a: Credentials, b: Credentials): boolean {
  if (a.scheme !== b.scheme || a.auth.length !== b.auth.length) return false;
  return a.auth.every((byte, i) => byte === b.auth[i]);
}
