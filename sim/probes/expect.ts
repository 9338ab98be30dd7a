/** The assertions of probes: scripted tests that run against simulated servers. */
import { printable } from "../../core/base/printable.ts";

/** Ends a probe: the server did not behave as specified. */
export class ProbeFailure extends Error {}

export function expectEqual<T>(what: string, found: T, expected: T): void {
  if (found !== expected)
    throw new ProbeFailure(`${what}: got ${formatValue(found)}, expected ${formatValue(expected)}`);
}

export function expectBetween(what: string, found: number, least: number, most: number): void {
  if (!(least <= found && found <= most)) throw new ProbeFailure(`${what}: got ${found}, expected ${least} to ${most}`);
}

export function expectBytes(what: string, found: Uint8Array, expected: Uint8Array): void {
  if (found.length === expected.length && found.every((byte, i) => byte === expected[i])) return;
  expectEqual(what, found.join(" "), expected.join(" "));
}

/** In `template`, `#` stands for any number. */
export function expectText(what: string, found: string, template: string): void {
  const pattern = template.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&").replaceAll("#", "[0-9.]+");
  if (!new RegExp(`^${pattern}$`).test(found)) expectEqual(what, found, template);
}

function formatValue(value: unknown): string {
  return printable(String(value).slice(0, 800));
}
