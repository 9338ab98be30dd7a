/** `vivarium doctor zoo.cfg`: a read-only check before a migration. */
import type { Command } from "commander";
import { diagnoseWithVariables } from "../net/container/doctor.ts";
import { escapeControls, printable } from "../core/base/printable.ts";

const HELP = `
Checks the configuration, data directory, key stores and ports, and changes nothing.
Run it as the server's user, with the server's SERVER_JVMFLAGS and JVMFLAGS.
In the container image, it also checks the container's variables.

  error     the server would not start
  strict    it would start, but the line does not do what it says
  warning   differs from Apache ZooKeeper, or is probably not intended
  note      for information

Exit code: 1 if there is an error or a strict finding, otherwise 0.`;

export function register(command: Command): void {
  command
    .argument("<zoo.cfg>", "Apache ZooKeeper configuration file")
    .option("--json", "print { ok, findings: [{ check, severity, message }] }")
    .addHelpText("after", HELP)
    .action(async (file: string, options: { readonly json?: true }) => {
      const diagnosis = await diagnoseWithVariables(file, process.env);
      const lines = diagnosis.findings.map(({ severity, message }) => `${severity.padEnd(8)}${printable(message)}`);
      lines.push(diagnosis.ok ? "Check passed" : "Check failed");
      const text = options.json ? JSON.stringify(diagnosis, null, 2) : lines.join("\n");
      process.stdout.write(`${escapeControls(text)}\n`);
      process.exitCode = diagnosis.ok ? 0 : 1;
    });
}
