/** Who may see the paths of nodes, whatever their ACLs: the super user, and a caller on this machine. Not in Apache. */
import type { Socket } from "node:net";
import { cite } from "../../core/base/manual.ts";
import { addressOf } from "../host/tcp.ts";
import { CommandError } from "./command.ts";
import type { Call, Command } from "./command.ts";
import { hasAllowedHost } from "./cross-origin.ts";

const PROXY_HEADERS = ["Forwarded", "X-Forwarded-For", "Via"];

/** Refuses other callers before `command` runs, since its errors too can tell that a node exists. */
export function showingPaths(command: Command): Command {
  const run: Command["run"] = (call) => {
    if (maySeePaths(call)) return command.run(call);
    const login =
      call.request.headers.authorization === undefined ? "" : ", and the credentials are not the super user's";
    throw new CommandError(
      403,
      "Not authorized: this command shows paths only to the super user or a local caller, " +
        `but ${whyNotLocal(call)}${login}; see ${cite("adminPaths")}`,
    );
  };
  return { ...command, run };
}

export function maySeePaths(call: Call): boolean {
  return call.caller.isSuper || whyNotLocal(call) === undefined;
}

/** The key of a per-namespace metric has the name of a top-level node. */
export function namesNode(metricKey: string): boolean {
  return metricKey.endsWith("_per_namespace");
}

/** Not all of 127.0.0.0/8: the sidecar of a service mesh forwards remote callers from an address such as 127.0.0.6. */
export function isFromLocalhost(socket: Socket): boolean {
  return /^(127\.0\.0\.1|\[::1\]):/.test(addressOf(socket) ?? "");
}

function whyNotLocal({ request, instance }: Call): string | undefined {
  if (!isFromLocalhost(request.socket)) return "the caller's address is not 127.0.0.1 or ::1";
  const header = PROXY_HEADERS.find((name) => name.toLowerCase() in request.headers);
  if (header !== undefined) return `the request has the header ${header} of a proxy`;
  // A web page reaches loopback too, under a name of its own (DNS rebinding).
  if (!hasAllowedHost(request, instance.config.admin!)) return `the Host "${request.headers.host}" is not this server`;
  return undefined;
}
