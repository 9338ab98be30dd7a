/** The assertions of probes: scripted tests that run against simulated servers. */
import { printable } from "../../core/base/printable.ts";

/** Ends a probe: the server did not behave as specified. */
export class ProbeFailure extends Error {}

export function expectEqual<T>(what: string, found: T, expected: T): void {
  if (found !== expected)
    throw new ProbeFailure(`${what}: got ${formatValue(found)}, expected ${formatValue(expected)}`);
}

export function expectThat(whether: string, holds: boolean): void {
  expectEqual(`whether ${whether}`, holds, true);
}

export function expectBetween(what: string, found: number, least: number, most: number): void {
  if (!(least <= found && found <= most)) throw new ProbeFailure(`${what}: got ${found}, expected ${least} to ${most}`);
}

/** `decode` describes the bytes in the protocol's terms, and may throw. The bytes are shown if that tells no difference. */
export function expectBytes(
  what: string,
  found: Uint8Array,
  expected: Uint8Array,
  decode: (bytes: Uint8Array) => string | undefined = () => undefined,
): void {
  let at = 0;
  while (at < found.length && found[at] === expected[at]) at++;
  if (at === found.length && at === expected.length) return;
  const [got, wanted] = [found, expected].map((bytes) => {
    try {
      return decode(bytes);
    } catch {
      return undefined;
    }
  });
  if (got !== undefined && wanted !== undefined) expectEqual(what, got, wanted);
  const subject = wanted === undefined ? what : `${what} (${formatValue(wanted)})`;
  throw new ProbeFailure(`${subject}, from byte ${at}: got ${excerpt(found, at)}, expected ${excerpt(expected, at)}`);
}

const BYTES_SHOWN = 16;

/** Text as text, and anything else in hexadecimal. */
function excerpt(bytes: Uint8Array, from: number): string {
  const part = bytes.subarray(from, from + BYTES_SHOWN);
  if (part.length === 0) return "the end";
  const isText = part.length > 1 && part.every((byte) => byte === 0x0a || (byte >= 0x20 && byte < 0x7f));
  const hex = part.toHex().replace(/..(?=.)/g, "$& ");
  return `${isText ? JSON.stringify(String.fromCharCode(...part)) : hex}${bytes.length > from + BYTES_SHOWN ? " …" : ""}`;
}

/** In `template`, `#` stands for any number. */
export function expectText(what: string, found: string, template: string): void {
  const pattern = template
    .split("#")
    .map((part) => RegExp.escape(part))
    .join("[0-9.]+");
  if (!new RegExp(`^${pattern}$`).test(found)) expectEqual(what, found, template);
}

function formatValue(value: unknown): string {
  return printable(String(value).slice(0, 800));
}
