/** Adds what only the host sees, which is DNS, TCP and TLS, to a member's record of its contacts. */
import type { Contacts } from "../../core/quorum/contacts.ts";
import { monotonicNow } from "../host/host.ts";
import { dialError, isTlsError } from "../host/tcp.ts";
import type { ContactObserver } from "../host/tcp.ts";

const CLOSED = "the connection was closed, as it is by a server without sslQuorum or portUnification";
const NOT_TLS = "it does not use TLS, and this server has sslQuorum without portUnification";
/** By the codes of the errors whose own text does not point to the cause. */
const REASONS: Readonly<Record<string, string>> = {
  ERR_SSL_WRONG_VERSION_NUMBER: NOT_TLS,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: NOT_TLS,
  ERR_TLS_HANDSHAKE_TIMEOUT: "it timed out, as it does if the caller rejects this server's certificate",
};

export function observeContacts(contacts: Contacts): ContactObserver {
  return {
    onDialling(to, socket, isSecure) {
      let stage: "connecting" | "unresolved" | "handshake" | "over" = "connecting";
      const reached = (): void => {
        stage = "over";
        contacts.onDialled(to, "reached");
      };
      socket.on("lookup", (error: Error | null) => error && (stage = "unresolved"));
      socket.once("connect", () => (isSecure ? (stage = "handshake") : reached())).once("secureConnect", reached);
      socket.once("error", (error) => {
        if (stage !== "handshake") return;
        reached();
        contacts.onRefused(monotonicNow(), { kind: "tls", to, reason: isTlsError(error) ? dialError(error) : CLOSED });
      });
      socket.once("close", () => {
        if (stage === "handshake") reached();
        else if (stage !== "over") contacts.onDialled(to, stage === "unresolved" ? stage : "unreachable");
      });
    },
    onRefused(from, error, code = "") {
      contacts.onRefused(monotonicNow(), { kind: "tls", from, reason: REASONS[code] ?? error });
    },
  };
}
