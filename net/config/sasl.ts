/** The keys for SASL, and the mechanisms that they configure. Java: ServerCnxnFactory.configureSaslLogin, QuorumPeer.initialize. */
import { DigestService } from "../../core/protocol/digest-md5.ts";
import type { QuorumAuth } from "../../core/server/quorum-auth/authenticated-peer.ts";
import { JAAS_KEY, Logins } from "../sasl/logins.ts";
import { parseNameRules } from "../sasl/principals.ts";
import type { Naming } from "../sasl/principals.ts";
import type { ConfigSource } from "./ensemble.ts";
import type { Findings } from "./findings.ts";
import type { Property } from "./properties.ts";
import { ignored, row } from "./rows.ts";
import type { ConfigDraft, KeyRow, Mutable } from "./rows.ts";
import { flag, text } from "./values.ts";
import type { ValueKind } from "./values.ts";

export interface SaslDraft extends Mutable<Naming> {
  jaasFile?: string;
  krb5Config?: string;
  /** `authProvider.*` names SASLAuthenticationProvider. */
  provider?: boolean;
  required?: boolean;
  superPassword?: string;
  section?: string;
  quorumEnabled?: boolean;
  learnerRequires?: boolean;
  serverRequires?: boolean;
  learnerSection?: string;
  serverSection?: string;
  servicePrincipal?: string;
}

const DEFAULTS = {
  section: "Server",
  learnerSection: "QuorumLearner",
  serverSection: "QuorumServer",
  servicePrincipal: "zkquorum/localhost",
};

function sasl<K extends keyof SaslDraft>(
  key: string,
  field: K,
  kind: ValueKind<NonNullable<SaslDraft[K]>>,
  meaning: string,
  byDefault = kind.name === flag.name ? "false" : "none",
): KeyRow {
  return row(key, kind, byDefault, meaning, (d, v) => (d.sasl[field] = v));
}
function named(key: string, field: keyof typeof DEFAULTS, meaning: string): KeyRow {
  return sasl(key, field, text(DEFAULTS[field]), meaning, DEFAULTS[field]);
}

export const SASL: readonly KeyRow[] = [
  sasl(JAAS_KEY, "jaasFile", text("/etc/zookeeper/jaas.conf"), "the JAAS file"),
  sasl("java.security.krb5.conf", "krb5Config", text("/etc/krb5.conf"), "Kerberos configuration", "KRB5_CONFIG"),
  named("sasl.serverconfig", "section", "JAAS section for client logins"),
  sasl("sessionRequireClientSASLAuth", "required", flag, "reject clients without a SASL login"),
  row(
    "allowSaslFailedClients",
    flag,
    false,
    "keep the connection after a failed login",
    (d, v) => (d.auth.allowSaslFailedClients = v),
  ),
  ...["superUser", "superUser.*"].map((key) =>
    row(
      key,
      text("admin"),
      "none",
      "a SASL user who bypasses ACLs",
      (d, v) => (d.auth.saslSuperUsers = [...(d.auth.saslSuperUsers ?? []), v]),
    ),
  ),
  sasl(
    "SASLAuthenticationProvider.superPassword",
    "superPassword",
    text("secret"),
    "replaces the password of user_super",
  ),
  row(
    "letAnySaslUserDoX",
    text("anyone"),
    "none",
    "an ACL id that matches every SASL user",
    (d, v) => (d.auth.anySaslUser = v),
  ),
  sasl("kerberos.removeHostFromPrincipal", "removeHost", flag, "drop the host from ACL ids"),
  sasl("kerberos.removeRealmFromPrincipal", "removeRealm", flag, "drop the realm from ACL ids"),
  sasl(
    "security.auth_to_local",
    "rules",
    { name: "a list of auth_to_local rules", example: "DEFAULT", parse: parseNameRules },
    "maps principals to names; DEFAULT covers the default_realm of krb5.conf, and a principal that no rule covers keeps its full name",
    "DEFAULT",
  ),
  sasl("quorum.auth.enableSasl", "quorumEnabled", flag, "accept SASL from other servers"),
  sasl("quorum.auth.learnerRequireSasl", "learnerRequires", flag, "authenticate to other servers"),
  sasl("quorum.auth.serverRequireSasl", "serverRequires", flag, "reject servers that do not authenticate"),
  named("quorum.auth.learner.saslLoginContext", "learnerSection", "JAAS section for outgoing connections"),
  named("quorum.auth.server.saslLoginContext", "serverSection", "JAAS section for incoming connections"),
  named(
    "quorum.auth.kerberos.servicePrincipal",
    "servicePrincipal",
    "principal of the other servers; `_HOST` is replaced",
  ),
  ...["quorum.auth.*", "kerberos.*", "sasl.*"].map((key) => ignored(key, "not a SASL setting of this server")),
];

/** Fills in `draft.auth`, and returns the SASL settings between servers. Throws {@link StartError}. */
export function configureSasl(
  draft: ConfigDraft,
  { where, complain }: ConfigSource,
  flags: readonly Property[],
  inEnsemble: boolean,
  findings: Findings,
): QuorumAuth | undefined {
  const settings = { ...DEFAULTS, ...draft.sasl };
  const { jaasFile, section, learnerSection, serverSection, learnerRequires, serverRequires = false } = settings;
  if (settings.required) {
    draft.sasl.provider = draft.enforceAuth = true;
    draft.enforcedSchemes = ["sasl"];
  }
  const logins = jaasFile === undefined ? undefined : new Logins(jaasFile, where(JAAS_KEY), flags, settings.krb5Config);
  if (logins?.has(section)) draft.auth.sasl = logins.acceptor(section, DigestService.client, settings);
  else if (draft.sasl.provider) {
    const problem = `${logins === undefined ? "is not set" : `has no section ${section}`}, so no client can log in with SASL`;
    findings.add(
      draft.enforceAuth && draft.enforcedSchemes.join() === "sasl" ? "error" : "warning",
      `${where(JAAS_KEY)}: ${problem}`,
    );
  }
  if (serverRequires && !learnerRequires)
    complain("quorum.auth.serverRequireSasl", "needs quorum.auth.learnerRequireSasl=true");
  if (learnerRequires && !settings.quorumEnabled)
    complain("quorum.auth.learnerRequireSasl", "needs quorum.auth.enableSasl=true");
  if (!settings.quorumEnabled || !inEnsemble) return undefined;
  if (logins === undefined)
    return complain("quorum.auth.enableSasl", `needs a JAAS file; set -D${JAAS_KEY} in SERVER_JVMFLAGS`);
  if (draft.fipsMode && learnerRequires && logins.kerberos(learnerSection) === undefined)
    complain("fips-mode", `forbids the DIGEST-MD5 login of section ${learnerSection}`);
  return {
    required: serverRequires,
    accept: logins.acceptor(serverSection, DigestService.quorum),
    initiate: learnerRequires
      ? logins.initiator(learnerSection, DigestService.quorum, settings.servicePrincipal)
      : undefined,
  };
}
