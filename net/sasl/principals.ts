/** Maps Kerberos principals to the ids of `sasl` ACLs. Java: KerberosName, SaslServerCallbackHandler. */

export interface Principal {
  readonly name: string;
  readonly host: string | undefined;
  readonly realm: string;
}

/** Returns the short name, or undefined if the rule does not apply. */
export type NameRule = (principal: Principal, defaultRealm: string) => string | undefined;

export interface Naming {
  readonly rules?: readonly NameRule[];
  readonly removeHost?: boolean;
  readonly removeRealm?: boolean;
}

const DEFAULT_RULE: NameRule = ({ name, realm }, defaultRealm) => (realm === defaultRealm ? name : undefined);

export function parsePrincipal(text: string): Principal {
  const match = /^([^/@]+)(?:\/([^/@]+))?@([^/@]+)$/.exec(text);
  if (match === null) throw new Error(`${text} is not of the form name[/host]@REALM`);
  return { name: match[1]!, host: match[2], realm: match[3]! };
}

/** A principal that no rule covers keeps its full name, so a user of another realm cannot pass for a local one. */
export function idOf(
  text: string,
  defaultRealm: string,
  { rules = [DEFAULT_RULE], removeHost, removeRealm }: Naming,
): string {
  const principal = parsePrincipal(text);
  const name = rules.map((rule) => rule(principal, defaultRealm)).find((each) => each !== undefined);
  if (name === undefined || /[/@]/.test(name)) return text;
  return `${name}${removeHost || principal.host === undefined ? "" : `/${principal.host}`}${removeRealm ? "" : `@${principal.realm}`}`;
}

/** `security.auth_to_local`: `DEFAULT` and `RULE:[count:format](filter)s/from/to/g`. Undefined if malformed. */
export function parseNameRules(text: string): NameRule[] | undefined {
  const syntax = /(?:DEFAULT|RULE:\[(\d):([^\]]*)\](?:\(([^)]*)\))?(?:s\/([^/]*)\/([^/]*)\/(g)?)?)\s*/y;
  const rules: NameRule[] = [];
  do {
    const match = syntax.exec(text);
    if (match === null) return undefined;
    try {
      rules.push(match[1] === undefined ? DEFAULT_RULE : ruleOf(match));
    } catch {
      // An invalid regular expression.
      return undefined;
    }
  } while (syntax.lastIndex < text.length);
  return rules;
}

function ruleOf([, count, format, filter = ".*", from = "", to = "", flags]: RegExpExecArray): NameRule {
  const [applies, pattern] = [new RegExp(`^(?:${filter})$`), new RegExp(from, flags)];
  return ({ name, host, realm }) => {
    const parts = host === undefined ? [realm, name] : [realm, name, host];
    const base = format!.replace(/\$(\d)/g, (_, index: string) => parts[Number(index)] ?? "");
    return parts.length - 1 === Number(count) && applies.test(base) ? base.replace(pattern, to) : undefined;
  };
}
