/**
 * The system's MIT Kerberos library (RFC 2744), called through the optional package koffi. All cryptography is the
 * library's, and every call blocks. The package `kerberos` cannot be used: its server side lacks the wrap and unwrap that SASL needs.
 */
import type * as Koffi from "koffi";
import { requirePackage } from "../system/package-files.ts";

/** An opaque pointer in a cell that C can write to. */
type Handle = [unknown];
interface GssBuffer {
  length: number;
  value: unknown;
}

const KERBEROS_OID = Buffer.from("2a864886f712010202", "hex");
const CONTINUE_NEEDED = 1;
const Usage = { initiate: 1, accept: 2 } as const;
/** Mutual authentication, sequencing and integrity. */
const FLAGS = 2 | 8 | 32;

class Library {
  readonly #koffi = requirePackage("koffi") as typeof Koffi;
  readonly #functions = new Map<string, (...args: unknown[]) => number>();

  constructor() {
    const { struct, pointer, inout, load } = this.#koffi;
    const library = load("libgssapi_krb5.so.2");
    const [u32, ptr, cell] = ["uint32_t", "void *", inout("void **")];
    const input = pointer(struct({ length: "size_t", value: ptr }));
    const output = inout(input);
    const mechanisms = pointer(struct({ count: "size_t", elements: pointer(struct({ length: u32, elements: ptr })) }));
    const store = pointer(struct({ count: u32, elements: pointer(struct({ key: "str", value: "str" })) }));
    const signatures = {
      import_name: [input, ptr, cell],
      display_name: [ptr, output, ptr],
      display_status: [u32, "int", ptr, ptr, output],
      acquire_cred_from: [ptr, u32, mechanisms, "int", store, cell, ptr, ptr],
      init_sec_context: [ptr, cell, ptr, ptr, u32, u32, ptr, input, ptr, output, ptr, ptr],
      accept_sec_context: [cell, ptr, input, ptr, ptr, ptr, output, ptr, ptr, ptr],
      inquire_context: [ptr, cell, cell, ptr, ptr, ptr, ptr, ptr],
      wrap: [ptr, "int", u32, input, ptr, output],
      unwrap: [ptr, input, output, ptr, ptr],
      delete_sec_context: [cell, ptr],
      release_cred: [cell],
      release_name: [cell],
      release_buffer: [input],
    };
    for (const [name, parameters] of Object.entries(signatures))
      this.#functions.set(name, library.func(`gss_${name}`, u32, [ptr, ...parameters]));
  }

  /** Returns the major status. Throws the library's message on an error. */
  call(name: string, ...args: unknown[]): number {
    const minor = new Uint32Array(1);
    const major = this.#functions.get(name)!(minor, ...args);
    if (major <= CONTINUE_NEEDED || name === "display_status") return major;
    const [code, type] = minor[0] === 0 ? [major, 1] : [minor[0], 2];
    throw new Error(
      this.output((text) => this.call("display_status", code, type, null, new Uint32Array(1), text)).toString(),
    );
  }

  defaultRealm(): string | undefined {
    const krb5 = this.#koffi.load("libkrb5.so.3");
    const [context, realm]: [Handle, Handle] = [[null], [null]];
    if (krb5.func("int krb5_init_context(_Out_ void **)")(context) !== 0) return undefined;
    try {
      if (krb5.func("int krb5_get_default_realm(void *, _Out_ void **)")(context[0], realm) !== 0) return undefined;
      return this.#koffi.decode(realm[0], "char", -1) as string;
    } finally {
      krb5.func("void krb5_free_default_realm(void *, void *)")(context[0], realm[0]);
      krb5.func("void krb5_free_context(void *)")(context[0]);
    }
  }

  /** Copies and frees the buffer that `fill` has the library allocate. */
  output(fill: (buffer: GssBuffer) => unknown): Buffer {
    const buffer: GssBuffer = { length: 0, value: null };
    try {
      fill(buffer);
      return Buffer.from(
        buffer.length === 0 ? [] : (this.#koffi.decode(buffer.value, "uint8_t", buffer.length) as number[]),
      );
    } finally {
      this.call("release_buffer", buffer);
    }
  }
}

let loaded: Library | undefined;
let knownRealm: string | undefined;

function library(): Library {
  try {
    return (loaded ??= new Library());
  } catch (error) {
    const reason = (error as Error).message.split("\n")[0];
    throw new Error(`Kerberos needs the npm package koffi and MIT's libgssapi_krb5.so.2 (${reason})`, { cause: error });
  }
}

/** `default_realm` of the Kerberos configuration, or "" if there is none. */
export function defaultRealm(): string {
  return (knownRealm ??= library().defaultRealm()) ?? "";
}

/** One security context. Every method throws on failure; {@link dispose} must be called in any case. */
export class GssContext {
  established = false;
  readonly #gss = library();
  readonly #credentials: Handle = [null];
  readonly #context: Handle = [null];
  readonly #names: Handle[] = [];

  /** `store` holds MIT's credential store options, such as `keytab`. */
  acquire(
    usage: "initiate" | "accept",
    principal: string | undefined,
    store: Readonly<Record<string, string | undefined>>,
  ): void {
    const elements = Object.entries(store).flatMap(([key, value]) => (value === undefined ? [] : [{ key, value }]));
    const mechanisms = { count: 1, elements: { length: KERBEROS_OID.length, elements: KERBEROS_OID } };
    const name = principal === undefined ? null : this.#name(principal);
    const options = elements.length === 0 ? null : { count: elements.length, elements };
    this.#gss.call(
      "acquire_cred_from",
      name,
      0xffff_ffff,
      mechanisms,
      Usage[usage],
      options,
      this.#credentials,
      null,
      null,
    );
  }

  /** Blocks while it asks the KDC for a ticket that is not cached. */
  initiate(service: string, token: Uint8Array): Buffer {
    return this.#gss.output((out) => {
      this.established =
        this.#gss.call(
          "init_sec_context",
          this.#credentials[0],
          this.#context,
          this.#name(service),
          null,
          FLAGS,
          0,
          null,
          bufferOf(token),
          null,
          out,
          null,
          null,
        ) === 0;
    });
  }

  accept(token: Uint8Array): Buffer {
    return this.#gss.output((out) => {
      this.established =
        this.#gss.call(
          "accept_sec_context",
          this.#context,
          this.#credentials[0],
          bufferOf(token),
          null,
          null,
          null,
          out,
          null,
          null,
          null,
        ) === 0;
    });
  }

  wrap(message: Uint8Array): Buffer {
    return this.#gss.output((out) => this.#gss.call("wrap", this.#context[0], 0, 0, bufferOf(message), null, out));
  }

  unwrap(token: Uint8Array): Buffer {
    return this.#gss.output((out) => this.#gss.call("unwrap", this.#context[0], bufferOf(token), out, null, null));
  }

  clientPrincipal(): string {
    const name: Handle = [null];
    this.#names.push(name);
    this.#gss.call("inquire_context", this.#context[0], name, null, null, null, null, null, null);
    return this.#gss.output((out) => this.#gss.call("display_name", name[0], out, null)).toString();
  }

  dispose(): void {
    if (this.#context[0]) this.#gss.call("delete_sec_context", this.#context, null);
    if (this.#credentials[0]) this.#gss.call("release_cred", this.#credentials);
    for (const name of this.#names) if (name[0]) this.#gss.call("release_name", name);
  }

  #name(principal: string): unknown {
    const name: Handle = [null];
    this.#names.push(name);
    this.#gss.call("import_name", bufferOf(Buffer.from(principal)), null, name);
    return name[0];
  }
}

function bufferOf(bytes: Uint8Array): GssBuffer {
  return { length: bytes.length, value: bytes.length === 0 ? null : bytes };
}
