/**
 * The intended differences between Apache ZooKeeper and this server, each with its reason, and matched as narrowly as
 * possible. NOT_SENT lists the requests that random runs omit, because one would make all later replies incomparable or
 * crash Apache's server.
 */
import type { Op } from "./ops.ts";
import { type Entry, entryText, type ReplyEntry } from "./replies.ts";

export interface Explanation {
  readonly name: string;
  readonly reason: string;
  explains(reference: Entry, subject: Entry): boolean;
}

export const EXPLAINED: readonly Explanation[] = [
  {
    name: "characters beyond U+FFFF",
    reason:
      "Apache writes the two halves of a surrogate pair as three bytes each, which no UTF-8 decoder accepts; " +
      "here they are the four bytes of UTF-8",
    explains(reference, subject) {
      if (reference.kind === "event" && subject.kind === "event")
        return reference.what === asApacheWrites(subject.what) && reference.zxid === subject.zxid;
      return (
        isReply(reference, 9) && isReply(subject, 9) && entryText(reference) === asApacheWrites(entryText(subject))
      );
    },
  },
];

export const NOT_SENT: readonly { readonly what: string; readonly reason: string }[] = [
  {
    what: "writes that cannot be decoded",
    reason:
      "Apache 3.9 logs the error under the previous transaction's zxid, after which its ensemble commits nothing. " +
      "Vivarium gives the error a zxid of its own, as Apache 3.8 does",
  },
  {
    what: "createTTL with a flag that is not a TTL flag and a negative ttl",
    reason: "Apache commits it and then dies while applying it, at every start",
  },
  {
    what: "a null path in addWatch, checkWatches and removeWatches",
    reason: "Apache keeps a watch without a path; Vivarium answers MARSHALLINGERROR (-5)",
  },
  {
    what: "a null path in setWatches",
    reason: "both answer MARSHALLINGERROR (-5), but Apache has set the watches before the null path",
  },
  {
    what: "a null path in a multiRead",
    reason: "both answer MARSHALLINGERROR (-5), but Apache appends the earlier results, which no client reads",
  },
  {
    what: "deleteContainer as a request",
    reason: "Apache lets any client send it; Vivarium answers BADARGUMENTS (-8)",
  },
  { what: "createSession as a request", reason: "Apache answers it with a packet that no client can read" },
  {
    what: "a multi that creates an ephemeral node on a local session which may not become global",
    reason:
      "Apache's leader answers each operation; Vivarium answers EPHEMERALONLOCALSESSION (-120) for the whole multi",
  },
  {
    what: "a reconfig with an id that is no number, or a list without participants",
    reason:
      "Apache answers MARSHALLINGERROR (-5) in some cases; Vivarium answers BADARGUMENTS (-8) for every invalid reconfig",
  },
  { what: "quota nodes whose text is not a quota", reason: "Apache throws while applying them" },
];

function isReply(entry: Entry, type: Op["type"]): entry is ReplyEntry {
  return entry.kind === "reply" && entry.op.type === type;
}

/** A UTF-8 decoder replaces each half of Apache's surrogate pair with U+FFFD. */
function asApacheWrites(text: string): string {
  return text.replaceAll(/[\u{10000}-\u{10ffff}]/gu, "\ufffd".repeat(2));
}
