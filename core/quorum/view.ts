/**
 * This server's active configuration and the newest proposed one (Java: QuorumPeer's quorumVerifier and
 * lastSeenQuorumVerifier). While they differ, a decision needs a quorum of each.
 */
import type { Address } from "../actor.ts";
import type { Bugs } from "../mutants.ts";
import { NO_BUGS } from "../mutants.ts";
import { AckSet } from "./ack-set.ts";
import type { QuorumConfig } from "./config.ts";

export class QuorumView {
  readonly myId: number;
  readonly #bugs: Bugs;
  /** The active configuration. */
  current: QuorumConfig;
  /** The newest one ever proposed to this server: the same object when nothing is pending. */
  lastSeen: QuorumConfig;
  /** The last result of {@link configs}; a new array is made only after a change. */
  #configs: readonly QuorumConfig[] = [];

  constructor(myId: number, current: QuorumConfig, lastSeen: QuorumConfig = current, bugs: Bugs = NO_BUGS) {
    this.#bugs = bugs;
    this.myId = myId;
    this.current = current;
    this.lastSeen = lastSeen;
  }

  get pending(): boolean {
    return this.lastSeen.version > this.current.version;
  }

  /** The configurations that need a quorum: the active one, and a pending one. */
  configs(): readonly QuorumConfig[] {
    const known = this.#configs;
    if (this.pending) {
      if (known.length !== 2 || known[0] !== this.current || known[1] !== this.lastSeen) {
        this.#configs = [this.current, this.lastSeen];
      }
    } else if (known.length !== 1 || known[0] !== this.current) {
      this.#configs = [this.current];
    }
    return this.#configs;
  }

  /** Whether `id` is a voter in either configuration. */
  isVoter(id: number): boolean {
    return this.current.isVoter(id) || this.lastSeen.isVoter(id);
  }

  /** Whether `id` is a member of either configuration. */
  has(id: number): boolean {
    return this.current.has(id) || this.lastSeen.has(id);
  }

  /** No other server votes. */
  get isAlone(): boolean {
    return this.voters().every((id) => id === this.myId);
  }

  /** The voters of both configurations, ascending. */
  voters(): number[] {
    if (this.current === this.lastSeen) return [...this.current.voters];
    return [...new Set([...this.current.voters, ...this.lastSeen.voters])].sort((a, b) => a - b);
  }

  /** The members of both configurations, including observers, ascending. */
  members(): number[] {
    if (this.current === this.lastSeen) return [...this.current.members.keys()];
    return [...new Set([...this.current.members.keys(), ...this.lastSeen.members.keys()])].sort((a, b) => a - b);
  }

  /** The larger of the two weights. It is 0 only if no configuration lets `id` lead. */
  weightOf(id: number): number {
    return Math.max(this.current.weightOf(id), this.lastSeen.weightOf(id));
  }

  electionAddressOf(id: number): Address | undefined {
    return this.electionAddressesOf(id)[0];
  }

  /** From the active configuration, else from the proposed one. Empty for a non-member. */
  electionAddressesOf(id: number): readonly Address[] {
    return (this.current.members.get(id) ?? this.lastSeen.members.get(id))?.electionAddresses ?? NOWHERE;
  }

  quorumAddressesOf(id: number): readonly Address[] {
    return (this.current.members.get(id) ?? this.lastSeen.members.get(id))?.quorumAddresses ?? NOWHERE;
  }

  /** While a configuration is pending, `ids` must contain a quorum of both. */
  containsQuorum(ids: ReadonlySet<number> | readonly number[]): boolean {
    return this.current.containsQuorum(ids) && (!this.pending || this.lastSeen.containsQuorum(ids));
  }

  /** An empty set of ACKs for a new proposal. */
  ackSet(): AckSet {
    return new AckSet(this.#bugs.oldQuorumSuffices ? [this.current] : this.configs());
  }
}

const NOWHERE: readonly Address[] = [];
