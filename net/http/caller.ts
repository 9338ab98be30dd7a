/** Who sent a request to the AdminServer, by its `Authorization` header. Java: Commands.handleAuthentication. */
import type { IncomingMessage } from "node:http";
import { mergeIds, SUPER_SCHEME } from "../../core/auth/providers.ts";
import type { AuthProviders } from "../../core/auth/providers.ts";
import type { Id } from "../../core/protocol/data.ts";
import { addressOf } from "../host/tcp.ts";
import type { Instance } from "../server/instance.ts";
import { adminSubject } from "./admin-identity.ts";

export interface Caller {
  /** The ids that the header authenticates. Empty if it is missing or not accepted. */
  readonly authenticated: readonly Id[];
  /** The ids that a client connection would have: `authenticated`, and the address. */
  readonly ids: readonly Id[];
  /** The header authenticates the digest or x509 super user. */
  readonly isSuper: boolean;
  readonly ip: string | undefined;
  /** The `user` field of an audit line. Never holds a password. */
  readonly user: string;
}

/** Call it when the request arrives: a closed socket has no address or certificate. */
export function identifyCaller(
  { config, facts }: Instance,
  auth: AuthProviders,
  { socket, headers }: IncomingMessage,
): Caller {
  const remote = addressOf(socket);
  if (remote === undefined) return { authenticated: [], ids: [], isSuper: false, ip: undefined, user: "" };
  const [scheme = "", secret, extra] = headers.authorization?.split(" ") ?? [];
  const authenticate = (): readonly Id[] => {
    if (scheme === "x509") {
      const subject = adminSubject(socket, config, facts);
      return subject === undefined ? [] : auth.x509Ids(subject);
    }
    // Node decodes headers as Latin-1, so this gives back the bytes that were sent.
    const result = auth.authenticate(scheme, secret === undefined ? null : Buffer.from(secret, "latin1"), remote, []);
    return result.kind === "ok" ? result.add : [];
  };
  const authenticated = extra === undefined ? authenticate() : [];
  const address = auth.connectionIds(remote);
  const ids = mergeIds(address, authenticated);
  // A digest without a colon counts as a user name, but may be a bare password or the Base64 of `user:password`.
  const named = scheme === "digest" && secret?.includes(":") !== true ? address : ids;
  const names = auth.whoAmI(named).map(({ id }) => id);
  const isSuper = authenticated.some((id) => id.scheme === SUPER_SCHEME);
  return { authenticated, ids, isSuper, ip: address[0]!.id, user: names.filter(Boolean).join(",") };
}
