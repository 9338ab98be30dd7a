/**
 * Decides whether a caller is the member that it claims to be. It is if the server at that member's listed election
 * address confirms the call. A member sends a key with each call, which depends on the address that it has dialled, so
 * the receiver cannot use it elsewhere. docs/internals/admission.md has the whole rule.
 */
import { hmac } from "@noble/hashes/hmac.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { randomBytes } from "@noble/hashes/utils.js";
import type { Address, Context } from "../actor.ts";
import { encodeUtf8 } from "../jute/utf8.ts";
import type { Denial, Verdict } from "../protocol/admission-messages.ts";
import { formatKey } from "../protocol/admission-messages.ts";
import type { QuorumConfig } from "../quorum/config.ts";
import { hasHostOf, usableAddresses } from "./addresses.ts";
import { AdmissionRecord } from "./admission-record.ts";
import type { ElectionHost } from "./host.ts";
import type { Answer } from "./questions.ts";
import { Questions } from "./questions.ts";

/** For an admitted caller, `address` is the one that has confirmed the call. A wildcard line has none. */
export type Outcome = Denial | { readonly cause?: undefined; readonly address?: Address };
export type OnOutcome = (cx: Context, outcome: Outcome) => void;

export interface Caller {
  readonly id: number;
  readonly key: Address | undefined;
}

const SECRET_BYTES = 32;

export class Admission {
  readonly isOn: boolean;
  readonly questions: Questions;
  readonly record: AdmissionRecord;
  readonly #host: ElectionHost;
  #secret: Uint8Array | undefined;
  #lastLeader: { readonly id: number; readonly address: Address } | undefined;
  /** The last key that each member has confirmed. Calls without a key are checked each time. */
  readonly #confirmed = new Map<number, { readonly key: Address; readonly address: Address }>();
  /** The callers that wait for each open question. */
  readonly #waiting = new Map<string, OnOutcome[]>();
  /** The address in this server's greetings. */
  ownAddress: Address = "0.0.0.0:0" as Address;

  constructor(host: ElectionHost) {
    this.#host = host;
    this.isOn = host.ensemble.verifyMembers;
    this.questions = new Questions(host);
    this.record = new AdmissionRecord(host);
  }

  // This server as the caller

  /** The last address is kept if the configuration has none for this server, or has a wildcard. */
  updateOwnAddress(): void {
    const listed = this.#host.view.electionAddressesOf(this.#host.myId).slice(0, 1);
    this.ownAddress = usableAddresses([...listed, this.ownAddress])[0] ?? listed[0] ?? this.ownAddress;
  }

  /** The key for a call to the member whose election address is `to`, on either of its ports. */
  keyFor(cx: Context, to: Address | undefined): Address | undefined {
    if (!this.isOn || to === undefined) return undefined;
    this.#secret ??= (cx.randomBytes ?? randomBytes)(SECRET_BYTES);
    return formatKey(hmac(sha256, this.#secret, encodeUtf8(to)));
  }

  /** The key for a call to the quorum port of `leader`. It stays valid if a reconfig moves that member's election port. */
  keyForLeader(cx: Context, leader: number): Address | undefined {
    const address = this.#host.view.electionAddressOf(leader);
    this.#lastLeader = address && { id: leader, address };
    return this.keyFor(cx, address);
  }

  /** Whether this server has sent `key` to `asker`. `dialled` has the addresses of its connections to that id. */
  verdictOn(cx: Context, { id: asker, key }: Caller, dialled: readonly Address[]): Verdict {
    const isKeyFor = (address: Address): boolean => key !== undefined && this.keyFor(cx, address) === key;
    const listed = linesOf(asker, this.#host.view.configs()).flat();
    if (this.#lastLeader?.id === asker && hasHostOf(listed, this.#lastLeader.address))
      listed.push(this.#lastLeader.address);
    if (listed.some(isKeyFor)) return {};
    // Any caller can name an address, so the asker has to check that it is its own.
    const address = dialled.find(isKeyFor);
    return address === undefined ? { cause: "disowned" } : { address };
  }

  // This server as the receiver

  /** Whether a call of `id` still counts that was confirmed at `address`, or was not checked. */
  stillCounts(id: number, address: Address | undefined): boolean {
    const listed = this.isOn ? addressesToAsk(id, this.#host.view.configs()) : [];
    return listed.length === 0 || hasHostOf(listed, address);
  }

  /** Asks at the lines in `configs`. Calls `then` once, which may be at once. */
  check(cx: Context, caller: Caller, configs: readonly QuorumConfig[], then: OnOutcome): void {
    const { id, key } = caller;
    if (!configs.some((config) => config.has(id))) return then(cx, { cause: "unlisted" });
    const addresses = addressesToAsk(id, configs);
    if (addresses.length === 0) return then(cx, {});
    const known = this.#confirmed.get(id);
    if (known !== undefined && known.key === key && addresses.includes(known.address))
      return then(cx, { address: known.address });

    // Apache's server keeps one connection for each id, so equal questions share theirs.
    const name = `${id} ${key} ${addresses.join()}`;
    const waiting = this.#waiting.get(name);
    if (waiting !== undefined) return void waiting.push(then);
    this.#waiting.set(name, [then]);
    this.#ask(cx, caller, addresses, (later, outcome) => {
      const all = this.#waiting.get(name)!;
      this.#waiting.delete(name);
      for (const each of all) each(later, outcome);
    });
  }

  #ask(cx: Context, { id, key }: Caller, addresses: readonly Address[], then: OnOutcome): void {
    let left = addresses.length;
    let denial: Denial = { cause: "unanswered", address: addresses[0] };
    this.questions.ask(cx, addresses, key, (later, address, answer) => {
      if (answer !== undefined && this.#confirms(answer, key)) {
        if (key !== undefined) this.#confirmed.set(id, { key, address });
        this.record.onSeen(id, key !== undefined);
        then(later, { address });
        return true;
      }
      if (answer !== undefined) denial = { cause: "disowned", address };
      if (--left === 0) then(later, denial);
      return false;
    });
  }

  #confirms(answer: Answer, key: Address | undefined): boolean {
    if (answer === "keyless" || key === undefined) return answer === "keyless" && key === undefined;
    return answer.cause === undefined && (answer.address ?? this.ownAddress) === this.ownAddress;
  }
}

function linesOf(id: number, configs: readonly QuorumConfig[]): (readonly Address[])[] {
  return configs.flatMap(({ members }) => (members.has(id) ? [members.get(id)!.electionAddresses] : []));
}

/** Empty if a line of `id` has only a wildcard, which does not say where the member is. */
export function addressesToAsk(id: number, configs: readonly QuorumConfig[]): Address[] {
  const lines = linesOf(id, configs).map(usableAddresses);
  return lines.some(({ length }) => length === 0) ? [] : [...new Set(lines.flat())];
}
