/** Audit lines for AdminServer commands. Apache writes none. */
import { auditLine } from "../../core/pipeline/audit.ts";
import type { Call } from "./command.ts";

/** A restore logs `invoked` before it changes anything, and its result afterwards. */
export function auditCommand(
  { instance, caller: { user, ip } }: Pick<Call, "instance" | "caller">,
  operation: string,
  result: "invoked" | "success" | "failure",
): void {
  instance.config.server.audit?.write(auditLine({ user, ip, operation, result }));
}
