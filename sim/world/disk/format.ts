/** Formats disk operations for transcripts. */
import type { DiskOutcome } from "../../../core/actor.ts";
import type { DiskRequest } from "./disk.ts";

export function formatDiskRequest(request: DiskRequest): string {
  const { verb, op, name, otherName, offset, length } = request;
  const number = op === 0 ? "" : ` op ${op}`;
  if (verb === "append") return `append ${name} ${length} bytes`;
  if (verb === "readAt") return `read ${name} at ${offset} ${length} bytes${number}`;
  if (verb === "rename") return `rename ${name} to ${otherName}${number}`;
  return verb === "reserve" || verb === "truncate" ? `${verb} ${name} ${length}${number}` : `${verb} ${name}${number}`;
}

export function formatDiskOutcome(outcome: DiskOutcome): string {
  if (outcome.kind === "failed") return `failed: ${outcome.detail}`;
  if (outcome.kind === "read") return `read ${outcome.bytes.length} bytes`;
  return outcome.kind === "listed" ? `listed ${outcome.files.map((file) => file.name).join(" ")}` : outcome.kind;
}
