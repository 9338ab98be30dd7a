/**
 * An export is lines of JSON: a head, one line for each node with parents first, and an end. The end shows that the file
 * was not cut short. docs/reference/formats.md describes the fields.
 */
import { isUtf8 } from "node:buffer";
import { formatZxid } from "../../core/base/zxid.ts";
import type { Acl } from "../../core/protocol/data.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { aclJson } from "../shell/format.ts";

/** Version 2 adds `counter` and `czxid`, which a reader of version 1 refuses. */
const NODES_VERSION = 2;
/** Only for an export of ACLs, whose nodes an earlier reader would create. */
export const ACLS_VERSION = 3;

export interface ExportHead {
  /** The root of the subtree. */
  readonly path: string;
  /** The txn after which the subtree was so. Absent if the nodes are not all of one moment. */
  readonly zxid?: string | undefined;
  readonly time?: string | undefined;
  /** The session whose deletes, or whose ACLs, the export undoes. */
  readonly deletedBy?: string | undefined;
  readonly aclsSetBy?: string | undefined;
  /** The files did not prove this state. It may lack writes, or have a part of a multi. */
  readonly inexact?: true | undefined;
}

/** Printable ASCII that needs no escape in JSON. */
const PLAIN = /^[ !#-[\]-~]*$/;
/** Most nodes share a few ACLs, and a tree returns the same array for each use of one. */
const aclTexts = new WeakMap<readonly Acl[], string>();
const escapes: Record<number, string> = {};

/** Only ASCII survives a shell that decodes the output with a legacy code page. */
function asciiJson(value: unknown): string {
  return JSON.stringify(value).replaceAll(
    /[^ -~]/g,
    (unit) => (escapes[unit.charCodeAt(0)] ??= `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`),
  );
}

function quote(text: string): string {
  return PLAIN.test(text) ? `"${text}"` : asciiJson(text);
}

export function headLine(head: ExportHead): string {
  return `${asciiJson({ type: "export", version: head.aclsSetBy ? ACLS_VERSION : NODES_VERSION, ...head })}\n`;
}

export function nodeLine({ path, data, acl, mode, ttl, version, counter, czxid, setTo }: ExportedNode): string {
  if (setTo !== undefined)
    return `{"type":"node","path":${quote(path)},"acl":${aclText(acl)},"setTo":${aclText(setTo)},"czxid":"${formatZxid(czxid!)}"}\n`;
  const kind = mode === "persistent" ? "" : `,"mode":"${mode}"${ttl === undefined ? "" : `,"ttl":${ttl}`}`;
  return `{"type":"node","path":${quote(path)},"data":${dataFields(data)},"acl":${aclText(acl)}${kind},"version":${version},"counter":${counter!},"czxid":"${formatZxid(czxid!)}"}\n`;
}

function aclText(acl: readonly Acl[]): string {
  return aclTexts.get(acl) ?? aclTexts.set(acl, asciiJson(aclJson(acl))).get(acl)!;
}

function dataFields(data: Uint8Array | null): string {
  if (data === null) return "null";
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.length);
  return isUtf8(bytes) ? quote(bytes.toString()) : `"${bytes.toString("base64")}","encoding":"base64"`;
}

export function endLine(nodes: number): string {
  return `{"type":"end","nodes":${nodes}}\n`;
}
