/**
 * Rewrites zoo.cfg to point to a dynamic configuration file (Java: QuorumPeerConfig.editStaticConfig). Java regenerates
 * the file; here comments and order are kept. It works on bytes, so the encoding of comments does not matter: the keys
 * are ASCII.
 */
import { decodeUtf8, encodeUtf8 } from "../jute/utf8.ts";

const LF = 0x0a;
const CR = 0x0d;
const BACKSLASH = 0x5c;

const MEMBER_KEY = /^(server\.|group|weight|dynamicConfigFile$|peerType$)/;
const QUORUM_KEY = /^(server|group|weight)\./;
const CLIENT_PORT_KEY = /^clientPort(Address)?$/;
const SECURE_CLIENT_PORT_KEY = /^secureClientPort(Address)?$/;

/** Whether the file already has a `dynamicConfigFile` key. */
export function namesDynamicFile(bytes: Uint8Array): boolean {
  return entriesOf(bytes).some(({ key }) => key === "dynamicConfigFile");
}

/** The lines for servers, groups and weights, each as `key=value`. */
export function memberLinesOf(bytes: Uint8Array): string {
  const lines = entriesOf(bytes).flatMap(({ key, start, end }) => {
    if (!QUORUM_KEY.test(key)) return [];
    const line = decodeUtf8(bytes, start, end).replace(/\\(\r\n?|\n)\s*/g, "");
    const value = line.slice(line.indexOf(key) + key.length).replace(/^\s*[=:]?/, "");
    return `${key}=${value.replace(/\\(.)/g, "$1").trim()}`;
  });
  return lines.join("\n");
}

/**
 * Replaces the member lines by `dynamicConfigFile`. With `clientPortMoved` or `securePortMoved`, also drops that client port, which this
 * server's member line now has.
 */
export function editStaticConfig(
  bytes: Uint8Array,
  dynamicFile: string,
  clientPortMoved: boolean,
  securePortMoved = false,
): Uint8Array {
  const kept: number[] = [];
  for (const { key, start, end } of entriesOf(bytes)) {
    if (MEMBER_KEY.test(key) || (clientPortMoved && CLIENT_PORT_KEY.test(key))) continue;
    if (securePortMoved && SECURE_CLIENT_PORT_KEY.test(key)) continue;
    for (let i = start; i < end; i++) kept.push(bytes[i]!);
  }
  const line = encodeUtf8(`dynamicConfigFile=${dynamicFile.replaceAll("\\", "\\\\")}\n`);
  // A last line that is unfinished, or ends with a backslash, would swallow the new one.
  while (entriesOf(Uint8Array.from([...kept, ...line])).at(-1)!.start < kept.length) kept.push(LF);
  return Uint8Array.from([...kept, ...line]);
}

interface Entry {
  /** The key without a `zookeeper.` prefix. Empty for blank lines and comments. */
  readonly key: string;
  readonly start: number;
  /** The offset after the line terminator. */
  readonly end: number;
}

/** Logical lines: one that ends with a backslash goes on, unless it is a comment (Java: Properties.load). */
function entriesOf(bytes: Uint8Array): Entry[] {
  const entries: Entry[] = [];
  let start = 0;
  while (start < bytes.length) {
    let [last, end] = [start, lineEnd(bytes, start)];
    const key = keyAt(bytes, start, end);
    if (key !== "") while (isContinued(bytes, last, end)) [last, end] = [end, lineEnd(bytes, end)];
    entries.push({ key, start, end });
    start = end;
  }
  return entries;
}

/** The offset after the line feed, carriage return, or both, that ends the line at `start`. */
function lineEnd(bytes: Uint8Array, start: number): number {
  for (let i = start; i < bytes.length; i++) {
    if (bytes[i] === LF) return i + 1;
    if (bytes[i] === CR) return bytes[i + 1] === LF ? i + 2 : i + 1;
  }
  return bytes.length;
}

/** Whether the physical line `bytes[start..end)` ends with an odd number of backslashes. An empty one does not. */
function isContinued(bytes: Uint8Array, start: number, end: number): boolean {
  let at = end - 1;
  while (at >= start && (bytes[at] === LF || bytes[at] === CR)) at--;
  let backslashes = 0;
  while (at - backslashes >= start && bytes[at - backslashes] === BACKSLASH) backslashes++;
  return backslashes % 2 === 1;
}

function keyAt(bytes: Uint8Array, start: number, end: number): string {
  let line = "";
  for (let i = start; i < end; i++) line += String.fromCharCode(bytes[i]!);
  const key = /^(?:\u00ef\u00bb\u00bf)?[ \t\f]*([^\s=:#!][^\s=:]*)/.exec(line)?.[1] ?? "";
  return key.startsWith("zookeeper.") ? key.slice("zookeeper.".length) : key;
}
