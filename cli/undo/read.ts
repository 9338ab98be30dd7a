/** Reads and validates a whole export, so that an import does not begin with a file that turns out to be wrong. */
import { requirePath } from "../../core/client/paths.ts";
import type { Acl } from "../../core/protocol/data.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { isAtOrBelow, parentPath } from "../../core/tree/paths.ts";
import { parsePerms } from "../shell/format.ts";
import { hasUndecoded, UNDECODED, UNMARKED_UTF16 } from "../../core/base/undecoded.ts";
import { CommandError } from "../shell/types.ts";
import { ACLS_VERSION } from "./format.ts";
import { NODES_BYTES_MAX } from "./memory.ts";
import { readRecords } from "./records.ts";
import { MORE_MEMORY } from "../../net/system/large-file.ts";

/** Upper estimates of the heap that a node or an ACL takes during an import, with its part of the plan. */
const ITEM_BYTES = 550;
const CHARACTER_BYTES = 4;
const MODES: readonly unknown[] = ["persistent", "ephemeral", "container", "ttl"];
const FIELDS = new Set(["type", "path", "data", "encoding", "acl", "mode", "ttl", "version", "counter", "czxid"]);
const ACL_FIELDS = new Set(["type", "path", "acl", "setTo", "czxid"]);

type Fields = Readonly<Record<string, unknown>>;

export interface Export {
  readonly root: string;
  /** Parents first. */
  readonly nodes: readonly ExportedNode[];
  /** The number of nodes that it had when it was written. */
  readonly written: number;
  readonly isInexact: boolean;
  /** It has a whole subtree, or what one session has changed. */
  readonly source: "subtree" | "deletes" | "acls";
}

/** Throws a {@link CommandError} that names the line. `weight` is the memory for a node, relative to a plain import. */
export async function readExport(file: string, weight: number): Promise<Export> {
  const reader = new ExportReader(weight);
  await readRecords(file, (text) => reader.take(text));
  const { root, head, nodes, written } = reader;
  if (root === undefined) throw new CommandError(`${file} is empty`);
  if (written === undefined) throw new CommandError(`${file} is cut short: it lacks its last line, of the type "end"`);
  return { root, nodes, written, isInexact: Boolean(head["inexact"]), source: sourceOf(head) };
}

const sourceOf = (head: Fields): Export["source"] =>
  "aclsSetBy" in head ? "acls" : "deletedBy" in head ? "deletes" : "subtree";

class ExportReader {
  root: string | undefined;
  head: Fields = {};
  written: number | undefined;
  #bytesLeft: number;
  readonly nodes: ExportedNode[] = [];
  readonly #paths = new Set<string>();
  readonly #acls = new Map<string, readonly Acl[]>();
  /** Most nodes have the ACL of the node before them. */
  #last: { readonly entries: readonly Fields[]; readonly acl: readonly Acl[] } | undefined;

  constructor(weight: number) {
    this.#bytesLeft = NODES_BYTES_MAX / weight;
  }

  take(line: string): void {
    if (this.root === undefined && /^\[\s*(\{|$)/.test(line))
      throw new Error(`this is a JSON array, and an export is a series of objects. Convert it with: jq -c ".[]"`);
    const fields = this.#parse(line);
    if (this.root === undefined) [this.root, this.head] = [rootOf(fields), fields];
    else if (this.written !== undefined) throw new Error("there is more behind the end. Import one export at a time");
    else if (fields["type"] === "end") this.written = Number(fields["nodes"]);
    else if (fields["type"] === "node") this.nodes.push(this.#nodeOf(fields, this.root));
    else throw new Error('expected the type "node" or "end"');
  }

  #parse(line: string): Fields {
    try {
      if (!hasUndecoded(line)) return Object(JSON.parse(line)) as Fields;
    } catch {
      // The parser's message would quote the line, which may hold secrets.
    }
    if (this.root === undefined && ["{\0", "\0{"].includes(line.slice(0, 2))) throw new Error(UNMARKED_UTF16);
    if (this.root === undefined) return {};
    throw new Error(hasUndecoded(line) ? UNDECODED : "it is not one complete JSON object");
  }

  #nodeOf(fields: Fields, root: string): ExportedNode {
    const { path, data, encoding, acl, mode = "persistent", ttl, version = 0, counter, czxid } = fields;
    const isOfAcls = sourceOf(this.head) === "acls";
    const known = isOfAcls ? ACL_FIELDS : FIELDS;
    for (const name in fields) if (!known.has(name)) throw new Error(`a node has no field ${JSON.stringify(name)}`);
    if (typeof path !== "string") throw new Error("a node needs a path");
    requirePath(path);
    if (!isAtOrBelow(path, root)) throw new Error(`${path} is not in the exported subtree, ${root}`);
    if (this.#paths.has(path)) throw new Error(`${path} comes twice`);
    if (!isOfAcls && path !== root && !this.#paths.has(parentPath(path)))
      throw new Error(`${path} does not come after its parent`);
    this.#paths.add(path);
    if (!MODES.includes(mode)) throw new Error(`mode: expected one of ${MODES.join(", ")}`);
    if (mode === "ttl" ? !(Number.isSafeInteger(ttl) && Number(ttl) > 0) : ttl !== undefined)
      throw new Error('ttl: expected milliseconds, with the mode "ttl"');
    if (!Number.isInteger(version)) throw new Error("version: expected a whole number");
    if (counter !== undefined && counter !== Number(counter) >>> 0)
      throw new Error("counter: expected a whole number of 32 bits, from 0 on");
    if ((isOfAcls || czxid !== undefined) && !(typeof czxid === "string" && /^0x[\da-f]{1,16}$/i.test(czxid)))
      throw new Error('czxid: expected a zxid such as "0x1f"');
    this.#reserve(path);
    const node = {
      path,
      data: isOfAcls ? null : dataOf(data, encoding),
      acl: this.#aclOf(acl, "acl"),
      setTo: isOfAcls ? this.#aclOf(fields["setTo"], "setTo") : undefined,
      mode,
      ttl,
      version,
      counter,
      czxid: czxid === undefined ? undefined : Number(czxid),
    };
    return node as ExportedNode;
  }

  #reserve(text: string): void {
    this.#bytesLeft -= ITEM_BYTES + CHARACTER_BYTES * text.length;
    if (this.#bytesLeft < 0)
      throw new Error(
        `the heap is too small for more nodes, so nothing was imported. Export the subtrees one by one, or ${MORE_MEMORY}`,
      );
  }

  #aclOf(entries: unknown, field: string): readonly Acl[] {
    const last = this.#last;
    if (last !== undefined && isSameList(entries, last.entries)) return last.acl;
    const key = JSON.stringify(entries);
    if (!this.#acls.has(key)) {
      if (!Array.isArray(entries) || entries.length === 0) throw new Error(`${field}: expected a list of entries`);
      this.#reserve(key);
      this.#acls.set(key, entries.map(aclEntryOf));
    }
    this.#last = { entries: entries as Fields[], acl: this.#acls.get(key)! };
    return this.#last.acl;
  }
}

function isSameList(entries: unknown, known: readonly Fields[]): boolean {
  if (!Array.isArray(entries) || entries.length !== known.length) return false;
  return known.every(({ scheme, id, perms }, i) => {
    const entry = Object(entries[i]) as Fields;
    return entry["scheme"] === scheme && entry["id"] === id && entry["perms"] === perms;
  });
}

function rootOf({ type, version, path }: Fields): string {
  if (type !== "export" || typeof path !== "string")
    throw new Error('this is not the head of an export. Make one with "vivarium data export", or the shell\'s export');
  if (typeof version !== "number") throw new Error("version: expected a number");
  if (!Number.isInteger(version) || version < 1) throw new Error("version: expected a whole number, from 1 on");
  if (version > ACLS_VERSION) throw new Error(`an export of version ${version} needs a newer Vivarium`);
  requirePath(path);
  return path;
}

function dataOf(data: unknown, encoding: unknown): Uint8Array | null {
  if (data === null && encoding === undefined) return null;
  if (typeof data !== "string" || hasUndecoded(data)) throw new Error("data: expected text or null");
  if (encoding === undefined) return Buffer.from(data);
  if (encoding !== "base64") throw new Error('encoding: expected "base64"');
  const bytes = Buffer.from(data, "base64");
  // Node skips what it cannot decode.
  if (bytes.toString("base64") !== data) throw new Error("data: this is not base64");
  return bytes;
}

function aclEntryOf(entry: unknown): Acl {
  const { scheme, id, perms } = Object(entry) as Fields;
  if (typeof scheme !== "string" || typeof id !== "string" || typeof perms !== "string" || !/^[cdrwa]*$/.test(perms))
    throw new Error('acl: expected entries such as {"scheme":"world","id":"anyone","perms":"cdrwa"}');
  return { scheme, id, perms: parsePerms(perms, () => {}) };
}
