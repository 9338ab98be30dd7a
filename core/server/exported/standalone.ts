/**
 * `StandaloneServer` as `vivarium/core` exports it. The implementation is in ../standalone.ts. This class lists the
 * members that earlier releases exposed, so that programs which call or override them keep working.
 */
import type { Context, Millis } from "../../actor.ts";
import type { SessionId } from "../../base/ids.ts";
import type { Reader } from "../../jute/reader.ts";
import type { Request } from "../../pipeline/request.ts";
import type { ServerState } from "../../pipeline/state.ts";
import type { Word } from "../../protocol/words.ts";
import type { ClientLink } from "../clients/connection.ts";
import type { WordAnswer } from "../clients/port.ts";
import { StandaloneActor } from "../standalone.ts";

/** A server without an ensemble. */
export class StandaloneServer extends StandaloneActor {
  /** @deprecated Internal. */
  override get refusingWrites(): boolean {
    return super.refusingWrites;
  }
  /** @deprecated Internal. */
  override get state(): ServerState | undefined {
    return super.state;
  }
  /** @deprecated Internal. */
  override submitWrite(cx: Context, request: Request, body: Reader): void {
    super.submitWrite(cx, request, body);
  }
  /** @deprecated Internal. */
  override submitCreateSession(cx: Context, request: Request, timeout: Millis): void {
    super.submitCreateSession(cx, request, timeout);
  }
  /** @deprecated Internal. */
  override submitSync(cx: Context, request: Request): void {
    super.submitSync(cx, request);
  }
  /** @deprecated Internal. */
  override revalidate(
    cx: Context,
    id: SessionId,
    timeout: Millis,
    answer: (cx: Context, valid: boolean) => void,
  ): void {
    super.revalidate(cx, id, timeout, answer);
  }
  /** @deprecated Internal. */
  override confirmedAt(now: Millis): Millis {
    return super.confirmedAt(now);
  }
  /** @deprecated Internal. */
  override answerWord(cx: Context, link: ClientLink, word: Word, rest: Uint8Array): WordAnswer {
    return super.answerWord(cx, link, word, rest);
  }
  /** @deprecated Internal. */
  override onLogged(cx: Context, request: Request): void {
    super.onLogged(cx, request);
  }
  /** @deprecated Internal. */
  override onSnapshotDue(cx: Context): void {
    super.onSnapshotDue(cx);
  }
  /** @deprecated Internal. */
  override takeSnapshot(cx: Context): void {
    super.takeSnapshot(cx);
  }
  /** @deprecated Internal. */
  override onLogFull(cx: Context, lost: Iterable<Request>): void {
    super.onLogFull(cx, lost);
  }
  /** @deprecated Internal. */
  override onLogEmptied(cx: Context): void {
    super.onLogEmptied(cx);
  }
}
