/**
 * Refuses the calls of simulated processes into a native addon that can open sockets. Its threads would use the real
 * network, and could reach a real server. An addon can open sockets if its 64-bit ELF file imports one of the functions
 * below.
 */
import { closeSync, openSync, readSync } from "node:fs";
import path from "node:path";
import { refuse } from "./escapes.ts";
import { optionalBuiltin } from "./patch.ts";
import { RealModule, realProcess } from "../platform/platform.ts";
import { running } from "./process-actor.ts";
import { outOfSimulation } from "../platform/context.ts";

/** Functions of libc, libuv and ZooKeeper's C library that open a connection. */
const CONNECTS = /^(connect|uv_tcp_connect|zookeeper_init\w*)$/;
/** It can call any function of any library. */
const FFI = "node:ffi";
/** Known by name, for the platforms whose binaries are not read. */
const KNOWN = ["zookeeper", FFI];
const ELF_64_LITTLE_ENDIAN = "7f454c460201";
const SECTION_BYTES = 64;
const SYMBOL_BYTES = 24;
const DYNAMIC_SYMBOLS = 11;

interface Addon {
  exports: unknown;
}

const inspected = new WeakSet<Addon>();

/** Guards the addons that are loaded already, and those that will be. */
export function installAddonGuard(): void {
  for (const [file, addon] of Object.entries(RealModule.createRequire(import.meta.url).cache))
    if (file.endsWith(".node") && addon !== undefined) guard(addon, file);
  guard({ exports: optionalBuiltin(FFI) }, FFI);
  const dlopen = realProcess.dlopen.bind(realProcess);
  realProcess.dlopen = (addon, file, ...flags) => {
    dlopen(addon, file, ...flags);
    guard(addon as Addon, file);
  };
  // A loader hook may load an addon in another way.
  const modules = RealModule.prototype as unknown as { load: (this: Addon, file: string) => void };
  const { load } = modules;
  modules.load = function (file) {
    load.call(this, file);
    if (file.endsWith(".node")) guard(this, file);
  };
}

function guard(addon: Addon, file: string): void {
  if (inspected.has(addon)) return;
  inspected.add(addon);
  const name = nameOf(file);
  if (!KNOWN.includes(name) && !outOfSimulation(() => importsOf(file)).some((symbol) => CONNECTS.test(symbol))) return;
  const check = (): void => {
    const process = running();
    if (process === undefined || process.allowsAddon(name)) return;
    refuse(
      process,
      `the native addon ${name}`,
      `it can open real sockets. Test it against real servers with vivarium chaos. If it opens none in this test, pass allowAddons: ["${name}"] to simulate`,
    );
  };
  addon.exports = guarded(addon.exports, check, new Map());
}

/** Changes objects and prototypes in place, because a module that was loaded earlier has kept them. */
function guarded(value: unknown, check: () => void, seen: Map<unknown, unknown>): unknown {
  if (Object(value) !== value || ArrayBuffer.isView(value)) return value;
  if (seen.has(value)) return seen.get(value);
  const result: unknown =
    typeof value !== "function"
      ? value
      : new Proxy(value, {
          apply: (...args) => (check(), Reflect.apply(...args) as unknown),
          construct: (...args) => (
            check(),
            withGuardedMethods(Reflect.construct(...args) as object, value.prototype, seen)
          ),
        });
  seen.set(value, result);
  for (const [key, { value: member }] of Object.entries(Object.getOwnPropertyDescriptors(value))) {
    if (key === "constructor" || member === undefined) continue;
    const replacement = guarded(member, check, seen);
    if (replacement !== member) Reflect.defineProperty(value as object, key, { value: replacement });
  }
  return result;
}

/** The methods of a Node-API class cannot be replaced in its prototype, so each instance gets the guarded ones. */
function withGuardedMethods(instance: object, prototype: object | undefined, seen: Map<unknown, unknown>): object {
  for (const [key, { value }] of Object.entries(Object.getOwnPropertyDescriptors(prototype ?? {}))) {
    if (key !== "constructor" && typeof value === "function" && seen.has(value) && Reflect.get(instance, key) === value)
      Reflect.defineProperty(instance, key, { value: seen.get(value), configurable: true, writable: true });
  }
  return instance;
}

/** The package that the file is in, or else the file's own name. */
function nameOf(file: string): string {
  const inPackage = /.*node_modules[/\\]((?:@[^/\\]+[/\\])?[^/\\]+)/.exec(file)?.[1];
  return inPackage?.replace("\\", "/") ?? path.basename(file, ".node");
}

/** The symbols that a 64-bit ELF file takes from other libraries. Empty for any other file. */
function importsOf(file: string): string[] {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(file, "r");
    const read = (position: bigint, length: number | bigint): Buffer => {
      const bytes = Buffer.alloc(Number(length));
      readSync(descriptor!, bytes, 0, bytes.length, position);
      return bytes;
    };
    const header = read(0n, 64);
    if (header.toString("hex", 0, 6) !== ELF_64_LITTLE_ENDIAN) return [];
    const table = read(header.readBigUInt64LE(0x28), header.readUInt16LE(0x3c) * SECTION_BYTES);
    const sections = chunks(table, SECTION_BYTES);
    const contentOf = (section: Buffer): Buffer => read(section.readBigUInt64LE(0x18), section.readBigUInt64LE(0x20));
    const symbols = sections.find((section) => section.readUInt32LE(4) === DYNAMIC_SYMBOLS);
    if (symbols === undefined) return [];
    const names = contentOf(sections[symbols.readUInt32LE(0x28)]!);
    // A symbol of section 0 is not defined in the file.
    return chunks(contentOf(symbols), SYMBOL_BYTES)
      .filter((symbol) => symbol.readUInt16LE(6) === 0)
      .map((symbol) => names.toString("latin1", symbol.readUInt32LE(), names.indexOf(0, symbol.readUInt32LE())));
  } catch {
    // Node has loaded the file, and a test must not fail because it cannot be read here.
    return [];
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

function chunks(bytes: Buffer, size: number): Buffer[] {
  return Array.from({ length: Math.floor(bytes.length / size) }, (_, i) => bytes.subarray(i * size, (i + 1) * size));
}
