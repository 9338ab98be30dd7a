/** What the operator has asked an import to do about each kind of conflict. */
import type { Arguments } from "../shell/parse.ts";
import { numberOf, UsageError } from "../shell/parse.ts";
import type { Export } from "./read.ts";

const STEPS_MAX = 10_000_000;
const SKIPPABLE = ["missing", "displaced", "newer", "doubtful", "over-limit"];

export interface Choices {
  readonly source: Export["source"];
  readonly creates: boolean;
  readonly data: boolean;
  readonly acls: boolean;
  /** Replaces data and ACLs without the exceptions that `data` and `acls` make. */
  readonly overwrites: boolean;
  readonly counters: boolean;
  readonly versions: boolean;
  readonly displaced: "renumber" | "skip" | "overwrite" | "fail";
  /** For newer nodes with reused numbers. An import without -renumber only warns of them. */
  readonly newer: "append" | "skip" | "fail" | "warn";
  /** For nodes that a client may have consumed after an earlier import. */
  readonly doubtful: "create" | "skip" | "fail";
  /** The most steps by which one counter or version is advanced. */
  readonly limit: number;
  readonly skipsOverLimit: boolean;
}

export function choicesOf({ flags, values }: Arguments): Omit<Choices, "source"> {
  const skipped = values.get("skip")?.split(",") ?? [];
  const unknown = skipped.find((kind) => !SKIPPABLE.includes(kind));
  if (unknown !== undefined) throw new UsageError(`-skip ${unknown}: expected any of ${SKIPPABLE.join(",")}`);
  const [overwrites, counters, versions] = [flags.has("overwrite"), flags.has("counters"), flags.has("versions")];
  const [creates, skipsOverLimit] = [!skipped.includes("missing"), skipped.includes("over-limit")];
  const limit = values.has("limit") ? numberOf(values.get("limit")!, "-limit") : STEPS_MAX;
  if (limit < 0) throw new UsageError("-limit must not be negative");
  if ((values.has("limit") || skipsOverLimit) && !counters && !versions)
    throw new UsageError("-limit and -skip over-limit go with -counters or -versions");
  const [renumbers, skips] = [flags.has("renumber"), skipped.includes("displaced") || !creates];
  if (renumbers && !counters) throw new UsageError("-renumber needs -counters, so that the new numbers are unused");
  if (renumbers && skips) throw new UsageError("-renumber does not go with -skip missing or -skip displaced");
  const appends = flags.has("append");
  if (appends && !renumbers) throw new UsageError("-append needs -counters -renumber");
  const [skipsNewer, skipsDoubtful] = [skipped.includes("newer"), skipped.includes("doubtful") || !creates];
  if (appends && skipsNewer) throw new UsageError("-append does not go with -skip newer");
  if (flags.has("doubtful") && skipsDoubtful)
    throw new UsageError("-doubtful does not go with -skip doubtful or -skip missing");
  const newer = appends ? "append" : skipsNewer ? "skip" : renumbers ? "fail" : "warn";
  const doubtful = flags.has("doubtful") ? "create" : skipsDoubtful ? "skip" : "fail";
  const displaced = renumbers ? "renumber" : skips ? "skip" : overwrites ? "overwrite" : "fail";
  const [data, acls] = [overwrites || flags.has("data"), overwrites || flags.has("acls")];
  return { creates, data, acls, overwrites, counters, versions, displaced, newer, doubtful, limit, skipsOverLimit };
}

/** An export of ACLs can only restore those. */
export function choicesFor(source: Export["source"], call: Arguments): Choices {
  if (source !== "acls") return { ...choicesOf(call), source };
  const given = [...call.flags, ...Array.from(call.values, (pair) => pair.join(" "))];
  const useless = given.find((flag) => !["y", "list", "acls", "skip missing"].includes(flag));
  if (useless) throw new UsageError(`-${useless} does not go with an export of --acls-set-by, which has only ACLs`);
  return { ...choicesOf(call), source, creates: false, acls: true };
}
