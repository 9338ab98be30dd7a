/** Takes the actions of sim/spec/confirmation.ts for the requests that learners forward. */
import { Reader } from "../../../core/jute/reader.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import {
  PacketType,
  readRequestHead,
  readRevalidate,
  readRevalidateReply,
} from "../../../core/protocol/quorum-packets.ts";
import { DefaultMap } from "../../base/default-map.ts";
import { answer, ask, confirm } from "../../spec/confirmation.ts";
import type { Link } from "../../spec/state.ts";
import { hasSent } from "../../spec/state.ts";
import type { Packet } from "./link-fields.ts";
import type { Describe } from "./steps.ts";
import type { ZabSteps } from "./zab-steps.ts";

/** A sync, or the session of a REVALIDATE. */
type Subject = "sync" | bigint;

export class ConfirmationSteps {
  readonly #steps: ZabSteps;
  /** The numbers of the requests that have no answer yet, oldest first. */
  readonly #waiting = new DefaultMap<Link, DefaultMap<Subject, number[]>>(() => new DefaultMap(() => []));

  constructor(steps: ZabSteps) {
    this.#steps = steps;
  }

  fromLearner(link: Link, packet: Packet): void {
    if (!hasSent(link, "ACK-LD")) return;
    const subject = subjectOf(packet);
    if (subject !== undefined) {
      ask.effect?.(link, this.#steps.state);
      this.#waiting.of(link).of(subject).push(link.term.requests);
    }
    confirm.effect?.({ link }, this.#steps.state);
  }

  /** link-fields.ts reports an answer that was not asked for. */
  fromLeader(link: Link, packet: Packet, describe: Describe): void {
    const request = this.#takeConfirmed(link, packet);
    if (request !== undefined) this.#steps.take(link.term.leader, answer, { term: link.term, request }, describe);
  }

  /** The request that the packet answers, if that answer needs a confirmation. */
  #takeConfirmed(link: Link, { type, data }: Packet): number | undefined {
    if (type === PacketType.sync) return this.#waiting.of(link).of("sync").shift();
    const reply = type === PacketType.revalidate ? readRevalidateReply(data) : undefined;
    if (reply === undefined) return undefined;
    const requests = this.#waiting.of(link).of(reply.session);
    const request = requests.shift();
    return reply.valid || this.#hasOnlyLocalSessions(link) ? undefined : request;
  }

  /** No leader can have opened the session then (limit: local-session). */
  #hasOnlyLocalSessions({ term }: Link): boolean {
    const settings = this.#steps.setup.peerOf(term.leader)?.ensemble;
    return settings?.localSessionsEnabled === true && !settings.localSessionsUpgradingEnabled;
  }
}

function subjectOf({ type, data }: Packet): Subject | undefined {
  if (type === PacketType.revalidate) return readRevalidate(data)?.id;
  if (type !== PacketType.request || data === null) return undefined;
  return readRequestHead(new Reader(data)).type === OpCode.sync ? "sync" : undefined;
}
