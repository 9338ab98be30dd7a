/** Routes the requests of the AdminServer. Java: JettyAdminServer. */
import { AuthProviders } from "../../core/auth/providers.ts";
import type { AdminSettings } from "../config/monitoring-keys.ts";
import type { Instance } from "../server/instance.ts";
import { auditCommand } from "./audit.ts";
import { backupCommands } from "./backup-commands.ts";
import { identifyCaller } from "./caller.ts";
import { CommandError } from "./command.ts";
import type { Fields } from "./command.ts";
import { COMMANDS } from "./commands.ts";
import { crossOriginCheck } from "./cross-origin.ts";
import { sendJson } from "./json.ts";
import { reply } from "./listener.ts";
import type { Handler } from "./listener.ts";
import { SHED_COMMAND } from "./shed-command.ts";
import { memberOrigins, STATUS_COMMAND, statusPage } from "./status-page.ts";
import { TOP_COMMAND } from "./top-command.ts";

/** `address` is the IP address that the port is bound to; undefined for every interface. */
export function adminHandler(instance: Instance, settings: AdminSettings, address: string | undefined): Handler {
  const { commandUrl } = settings;
  const auth = new AuthProviders(instance.config.server.auth);
  const checkOrigin = crossOriginCheck(settings, address);
  const members = memberOrigins(settings);
  const commands = [...COMMANDS, STATUS_COMMAND, TOP_COMMAND, SHED_COMMAND, ...backupCommands(settings)];
  const index = commands
    .map(({ names: [name] }) => `<a href="${commandUrl}/${name}">${name}</a>\n<br/>\n`)
    .sort()
    .join("");
  return async (request, response, { pathname, searchParams: query }) => {
    const status = instance.monitor.status();
    if ("encrypted" in request.socket)
      response.setHeader("Strict-Transport-Security", "max-age=86400; includeSubDomains");
    const name = `${pathname}/`.startsWith(`${commandUrl}/`) ? pathname.slice(commandUrl.length + 1) : undefined;
    const command = commands.find(({ names }) => name !== undefined && names.includes(name));
    const { origin = "" } = request.headers;
    const isMemberPage = command === STATUS_COMMAND && members.includes(origin);
    if (isMemberPage) response.setHeader("Access-Control-Allow-Origin", origin);
    const refusal = isMemberPage ? undefined : checkOrigin(request, command?.privileged ?? false);
    if (refusal !== undefined && command === undefined) return reply(response, 403, `${refusal}\n`);
    // Not in Apache: a status code for readiness probes, which cannot read JSON.
    if (pathname === "/ready")
      return status.state ? reply(response, 200, `${status.mode}\n`) : reply(response, 503, "not serving\n");
    if (pathname === "/" && commandUrl !== "")
      return reply(response, 200, await statusPage(settings), "text/html; charset=utf-8");
    if (name === undefined) return reply(response, 404, `Not found; see ${commandUrl}\n`);
    if (name === "") return reply(response, 200, index, "text/html; charset=utf-8");
    const send = (code: number, fields: Fields): Promise<void> =>
      sendJson(response, code, fields, () => instance.monitor.status().state === status.state);
    if (command === undefined) return send(200, { command: name, error: `Unknown command: ${name}` });
    const call = { ...status, instance, caller: identifyCaller(instance, auth, request), request, response, query };
    let result: "success" | "failure" = "failure";
    try {
      if (refusal !== undefined) throw new CommandError(403, refusal);
      const { method = "GET" } = command;
      if (method !== (request.method === "HEAD" ? "GET" : request.method)) {
        response.setHeader("Allow", method);
        throw new CommandError(405, `This command takes ${method}`);
      }
      const fields = await command.run(call);
      result = "success";
      if (!response.headersSent)
        await send(200, { ...fields, command: command.names[0], error: fields["error"] ?? null });
    } catch (error) {
      if (!(error instanceof CommandError) || response.headersSent) throw error;
      await send(error.status, { command: name, error: error.message });
    } finally {
      if (command.audited) auditCommand(call, command.names[0]!, result);
    }
  };
}
