/** Turns the sections of a JAAS file into SASL mechanisms. Passwords stay inside the returned closures. Java: Login. */
import { acceptDigest, initiateDigest } from "../../core/protocol/digest-md5.ts";
import type { SaslAcceptor, SaslInitiator } from "../../core/protocol/sasl.ts";
import { readTextFile } from "../system/read-file.ts";
import { homeDirectory } from "../system/home-directory.ts";
import { ExitCode, StartError } from "../system/start-error.ts";
import { DIGEST_TOOLS } from "./digest-tools.ts";
import { checkKeyTab } from "./gssapi-exchanges.ts";
import { parseJaas } from "./jaas.ts";
import type { Jaas } from "./jaas.ts";
import { kerberosAcceptor, kerberosInitiator } from "./kerberos.ts";
import type { KerberosLogin } from "./gssapi-exchanges.ts";
import type { Naming } from "./principals.ts";

export const JAAS_KEY = "java.security.auth.login.config";

/** Everything here throws {@link StartError}. */
export class Logins {
  readonly #file: string;
  readonly #sections: Jaas;

  constructor(
    location: string,
    where: string,
    flags: readonly { key: string; value: string }[],
    krb5Config: string | undefined,
  ) {
    // Java also takes `==path` and file URLs.
    this.#file = location.replace(/^=?(file:(\/\/)?)?/, "");
    const properties = new Map([
      ["user.home", homeDirectory()],
      ["user.dir", process.cwd()],
    ]);
    for (const { key, value } of flags) properties.set(key, value);
    this.#sections = parseJaas(readTextFile(this.#file, where), this.#file, properties);
    // The Kerberos library takes its configuration only from the environment.
    if (krb5Config !== undefined) process.env["KRB5_CONFIG"] = krb5Config;
  }

  has(section: string): boolean {
    return Boolean(this.#sections.get(section)?.length);
  }

  /** Undefined if the section is for DIGEST-MD5. */
  kerberos(section: string): KerberosLogin | undefined {
    const options = this.#sections.get(section)?.find(({ name }) => name.endsWith(".Krb5LoginModule"))?.options;
    if (options === undefined) return undefined;
    const keyTab =
      options.get("useKeyTab")?.toLowerCase() === "true"
        ? options.get("keyTab")?.replace(/^file:(\/\/)?/, "")
        : undefined;
    return { principal: options.get("principal"), keyTab, ticketCache: options.get("ticketCache") };
  }

  acceptor(section: string, uri: string, settings: Naming & { readonly superPassword?: string } = {}): SaslAcceptor {
    const kerberos = this.kerberos(section);
    try {
      if (kerberos !== undefined) {
        checkKeyTab(kerberos);
        return kerberosAcceptor(kerberos, settings);
      }
      // Throws where OpenSSL runs in FIPS mode: better now than at the first login.
      DIGEST_TOOLS.md5(new Uint8Array(0));
    } catch (error) {
      throw this.#error(section, (error as Error).message);
    }
    const passwords = new Map<string, string>();
    for (const [key, value] of this.#options(section))
      if (key.startsWith("user_")) passwords.set(key.slice("user_".length), value);
    // As in Apache, only for a user that the file lists.
    if (passwords.has("super") && settings.superPassword !== undefined) passwords.set("super", settings.superPassword);
    return () => acceptDigest(uri, passwords, DIGEST_TOOLS);
  }

  initiator(section: string, uri: string, servicePrincipal: string): SaslInitiator {
    const kerberos = this.kerberos(section);
    if (kerberos !== undefined) return kerberosInitiator(kerberos, servicePrincipal);
    const { username, password } = Object.fromEntries(this.#options(section));
    if (username === undefined || password === undefined) throw this.#error(section, "needs username and password");
    return () => initiateDigest(uri, { username, password }, DIGEST_TOOLS);
  }

  /** The module's class does not matter: Kafka set-ups often name Kafka's PlainLoginModule. */
  #options(section: string): [string, string][] {
    if (!this.has(section)) throw this.#error(section, "is missing");
    return this.#sections.get(section)!.flatMap(({ options }) => [...options]);
  }

  #error(section: string, problem: string): StartError {
    return new StartError(`${this.#file}: section ${section}: ${problem}`, ExitCode.invocation);
  }
}
