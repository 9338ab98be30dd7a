/**
 * The leader's outstanding proposals and their ACKs (Java: Leader.outstandingProposals, Leader.Proposal). They are in
 * zxid order without gaps, so an ACK finds its proposal by subtraction.
 *
 * With a plain majority quorum, the usual case, a proposal's ACKs are the bits of one integer.
 */
import { Deque } from "../../base/deque.ts";
import type { Zxid } from "../../base/zxid.ts";
import { nextZxid } from "../../base/zxid.ts";
import { invariant } from "../../invariant.ts";
import type { Request } from "../../pipeline/request.ts";
import type { AckSet } from "../../quorum/ack-set.ts";
import type { QuorumView } from "../../quorum/view.ts";
import type { Proposal } from "../role.ts";
import type { Audit } from "../../verify.ts";
import { verifyPayload } from "../committed-log.ts";

/** Bits of an integer that may be used without leaving the fast representation. */
const BITS_MAX = 30;

export class PendingProposal implements Proposal {
  readonly request: Request;
  readonly payload: Uint8Array;
  /** A bit for each voter that has acknowledged, and their number. Unused if there is a `set`. */
  bits = 0;
  count = 0;
  /** Used with hierarchical quorums, more than {@link BITS_MAX} voters, or a pending reconfiguration. */
  readonly set: AckSet | undefined;

  constructor(request: Request, payload: Uint8Array, set: AckSet | undefined) {
    this.request = request;
    this.payload = payload;
    this.set = set;
  }
}

export class Proposals {
  readonly #view: QuorumView;
  readonly #queue = new Deque<PendingProposal>();
  /** The active configuration's voters, and how many of them are a quorum. */
  #voters: readonly number[] = [];
  #needed = 0;
  #usesBits = true;

  constructor(view: QuorumView) {
    this.#view = view;
    this.viewChanged();
  }

  /** The active or the proposed configuration has changed. Existing proposals keep their quorum rule. */
  viewChanged(): void {
    const { current, pending } = this.#view;
    this.#voters = current.voters;
    this.#needed = Math.floor(current.voters.length / 2) + 1;
    this.#usesBits = !pending && !current.isHierarchical && current.voters.length <= BITS_MAX;
  }

  /**
   * The proposed configuration is now active. Every later leader knows it, so its quorum alone commits the proposals
   * after it: servers that lost their vote leave, and acknowledge nothing more. (Java still requires both quorums.)
   */
  viewActivated(): void {
    this.viewChanged();
    const configs = this.#view.configs();
    for (let i = 0; i < this.#queue.length; i++) this.#queue.at(i)!.set?.decideBy(configs);
  }

  get length(): number {
    return this.#queue.length;
  }

  at(index: number): PendingProposal {
    return this.#queue.at(index)!;
  }

  add(request: Request, payload: Uint8Array): PendingProposal {
    const last = this.#queue.at(this.#queue.length - 1);
    invariant(
      last === undefined || request.zxid === nextZxid(last.request.zxid),
      "proposals are numbered without gaps",
    );
    const proposal = new PendingProposal(request, payload, this.#usesBits ? undefined : this.#view.ackSet());
    this.#queue.push(proposal);
    return proposal;
  }

  /** Records the ACK of `id`. False if it changes nothing, as for a zxid that is committed or was never proposed. */
  acknowledge(id: number, zxid: Zxid): boolean {
    const oldest = this.#queue.peek();
    if (oldest === undefined) return false;
    const proposal = this.#queue.at(zxid - oldest.request.zxid);
    if (proposal === undefined) return false;
    if (proposal.set !== undefined) {
      proposal.set.add(id);
      return true;
    }
    const place = this.#voters.indexOf(id);
    const bit = 1 << place;
    if (place < 0 || (proposal.bits & bit) !== 0) return false;
    proposal.bits |= bit;
    proposal.count++;
    return true;
  }

  /** Removes all ACKs of `id`. */
  withdraw(id: number): void {
    const bit = 1 << this.#voters.indexOf(id);
    for (let i = 0; i < this.#queue.length; i++) {
      const proposal = this.#queue.at(i)!;
      if (proposal.set !== undefined) proposal.set.remove(id);
      else if (this.#voters.includes(id) && (proposal.bits & bit) !== 0) {
        proposal.bits &= ~bit;
        proposal.count--;
      }
    }
  }

  /** Removes and returns the oldest proposal if it has a quorum. Commits are in order, so later ones wait. */
  takeCommitted(): PendingProposal | undefined {
    const oldest = this.#queue.peek();
    if (oldest === undefined) return undefined;
    const complete = oldest.set === undefined ? oldest.count >= this.#needed : oldest.set.complete;
    return complete ? this.#queue.shift() : undefined;
  }

  /** Removes and returns all proposals, oldest first. */
  takeAll(): PendingProposal[] {
    const all: PendingProposal[] = [];
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) all.push(next);
    return all;
  }

  /** `connected` are the servers whose ACKs count. Returns the requests. */
  verify(audit: Audit, connected: readonly number[]): Request[] {
    const { current, pending } = this.#view;
    audit.sameItems("the voters whose ACKs are counted", this.#voters, current.voters);
    audit.equal("the size of a majority", this.#needed, (current.voters.length >> 1) + 1);
    audit.holds(
      !this.#usesBits || (!pending && !current.isHierarchical),
      "ACKs are only counted where a majority decides",
    );
    return this.#queue.toArray().map(({ request, payload, set, bits, count }, i) => {
      const ids = set?.ids() ?? this.#voters.filter((_, place) => (bits & (1 << place)) !== 0);
      if (set === undefined) audit.equal("the number of a proposal's ACKs", count, ids.length);
      else set.verify(audit);
      audit.holds(
        ids.every((id) => connected.includes(id)),
        "only the ACKs of connected servers count",
      );
      audit.holds(
        i > 0 || !(set?.complete ?? count >= this.#needed),
        "the oldest proposal is committed once it has a quorum",
      );
      verifyPayload(audit, request.zxid, payload);
      return request;
    });
  }
}
