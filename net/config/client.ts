/** Reads the shell's TLS, SASL and size settings from the same places as zkCli. Java: ZKClientConfig, ClientX509Util. */
import { DEFAULT_CLIENT_CONFIG } from "../../core/client/config.ts";
import { DigestService } from "../../core/protocol/digest-md5.ts";
import type { ConnectOptions } from "../client/client.ts";
import { JAAS_KEY, Logins } from "../sasl/logins.ts";
import { ExitCode, StartError } from "../system/start-error.ts";
import { tlsContext } from "../tls/context.ts";
import { namesakesIn } from "../tls/namesakes.ts";
import { parseProperties } from "./properties.ts";
import type { Property } from "./properties.ts";
import { readTextFile } from "../system/read-file.ts";
import { CLIENT_TLS, row, tlsRows } from "./rows.ts";
import type { ConfigDraft } from "./rows.ts";
import { systemProperties, withoutPrefix } from "./system-properties.ts";
import type { Environment } from "./system-properties.ts";
import { flag, integer } from "./values.ts";
import { ON_SOCKET } from "../client/dialling.ts";
import type { SocketObserver } from "../client/dialling.ts";
import type { ClientTlsOptions } from "../client/tls.ts";
import type { TlsSettings } from "../tls/settings.ts";

type Lookup<T> = (key: string) => T;

/**
 * `file` is `-client-configuration`; it overrides CLIENT_JVMFLAGS and JVMFLAGS. `zooCfg` is the file of a server that
 * needs a certificate; it supplies the stores that those lack. Throws {@link StartError}.
 */
export function readClientConfig(
  file: string | undefined,
  env: Environment,
  zooCfg?: string,
): Pick<ConnectOptions, "saslMechanism"> & { readonly tls?: (ClientTlsOptions & SocketObserver) | undefined } {
  const { get, where, flags } = propertiesOf(file, env, zooCfg);
  const tls = tlsOf(get, where);
  const jaasFile = get(JAAS_KEY);
  if (jaasFile === undefined || get("sasl.client")?.toLowerCase() === "false") return { tls };
  const logins = new Logins(jaasFile, where(JAAS_KEY), flags, get("java.security.krb5.conf"));
  // JVMFLAGS may name a server's file, which has no section for clients.
  const section = get("sasl.clientconfig") ?? (logins.has("Client") ? "Client" : undefined);
  const service = get("server.principal") ?? `${get("sasl.client.username") ?? "zookeeper"}/_HOST`;
  const realm = service.includes("@") ? undefined : get("server.realm");
  return {
    tls,
    saslMechanism:
      section === undefined
        ? undefined
        : logins.initiator(section, DigestService.client, realm ? `${service}@${realm}` : service),
  };
}

/** `jute.maxbuffer`, from the same places. It never lowers the limit for replies. Throws {@link StartError}. */
export function readClientLimits(
  file: string | undefined,
  env: Environment,
): Pick<ConnectOptions, "requestBytesMax" | "replyBytesMax"> {
  const { get, where } = propertiesOf(file, env);
  const text = get("jute.maxbuffer")?.trim();
  if (text === undefined) return {};
  const bytes = integer("bytes", 1_048_575, 1).parse(text);
  if (bytes === undefined)
    throw new StartError(
      `${where("jute.maxbuffer")}: expected bytes from 1 to 2147483647, not "${text}"`,
      ExitCode.invocation,
    );
  return { requestBytesMax: bytes, replyBytesMax: Math.max(bytes, DEFAULT_CLIENT_CONFIG.replyBytesMax) };
}

function propertiesOf(
  file: string | undefined,
  env: Environment,
  zooCfg?: string,
): { get: Lookup<string | undefined>; where: Lookup<string>; flags: ReturnType<typeof systemProperties> } {
  const read = parseProperties(file === undefined ? "" : readTextFile(file));
  if (read.kind === "malformed") throw new StartError(`${file}:${read.line}: ${read.reason}`, ExitCode.invocation);
  const flags = systemProperties(env, ["CLIENT_JVMFLAGS", "JVMFLAGS"]);
  const given = [...flags, ...read.properties];
  const properties = new Map(
    [...given, ...storesIn(zooCfg, given)].map((property) => [withoutPrefix(property.key), property]),
  );
  const get: Lookup<string | undefined> = (key) => properties.get(key)?.value;
  const where: Lookup<string> = (key) =>
    `${properties.get(key)?.variable ?? `${file}:${properties.get(key)?.line ?? 1}`}: ${key}`;
  return { get, where, flags };
}

/** The lines of `ssl.client.keyStore` and `ssl.trustStore`. A store is taken whole, so that its password fits. */
function storesIn(zooCfg: string | undefined, given: readonly Property[]): Property[] {
  const read = parseProperties(zooCfg === undefined ? "" : readTextFile(zooCfg));
  const lines = read.kind === "read" ? read.properties : [];
  const names = (properties: readonly Property[], store: string): boolean =>
    properties.some(({ key, value }) => withoutPrefix(key) === `ssl.${store}.location` && value !== "");
  if (!names(lines, "client.keyStore") || names(given, "keyStore") || names(given, "client.keyStore")) return [];
  const stores = names(given, "trustStore") ? ["client.keyStore"] : ["client.keyStore", "trustStore"];
  return lines
    .filter(({ key }) => stores.some((store) => withoutPrefix(key).startsWith(`ssl.${store}.`)))
    .map((line) => ({ ...line, variable: `${zooCfg}:${line.line}` }));
}

function tlsOf(
  get: Lookup<string | undefined>,
  where: Lookup<string>,
): (ClientTlsOptions & SocketObserver) | undefined {
  let secure = false;
  // As zkCli does, the shell checks a server against the default CA list if it has no trust store.
  const settings: TlsSettings = { trustSystemCAs: true };
  for (const { key, apply } of [
    ...tlsRows(CLIENT_TLS),
    row("client.secure", flag, false, "use TLS", (_, value) => (secure = value)),
  ]) {
    const value = get(key);
    // The parsers of these keys write only to `tls`, so a partial configuration is enough.
    const problem = value ? apply({ tls: settings } as ConfigDraft, value, key) : undefined;
    if (problem !== undefined) throw new StartError(`${where(key)}: ${problem}`, ExitCode.invocation);
  }
  if (!secure) return undefined;
  const context = tlsContext(settings, { prefix: "ssl.", where }, "client");
  return {
    ...context,
    ...(settings.hostnameVerification === false && { checkServerIdentity: () => undefined }),
    [ON_SOCKET]: (socket) => namesakesIn(context)?.dialled(socket),
  };
}
