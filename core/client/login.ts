/** The SASL login that precedes all requests on each connection. Java: ZooKeeperSaslClient. */
import type { Millis } from "../actor.ts";
import type { Reader } from "../jute/reader.ts";
import { Code } from "../protocol/codes.ts";
import { EMPTY_TOKEN, SaslDriver } from "../protocol/sasl.ts";
import type { SaslExchange, SaslResult } from "../protocol/sasl.ts";

export class Login extends SaslDriver {
  /** The flag from the connect response. The client applies it once the login has succeeded. */
  readonly readOnly: boolean;

  constructor(exchange: SaslExchange, readOnly: boolean) {
    super(exchange);
    this.readOnly = readOnly;
  }

  /** Decodes the server's SASL reply, and passes its token to {@link step}. */
  onReply(now: Millis, reply: Reader): Uint8Array | SaslResult | undefined {
    reply.int();
    reply.zxid();
    const [err, token] = [reply.int(), reply.buffer()];
    if (err !== Code.OK || reply.failed) return { ok: false, reason: "the server rejected the credentials" };
    return this.step(now, token ?? EMPTY_TOKEN);
  }
}
