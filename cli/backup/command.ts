/** `vivarium backup`: save, check and restore backups over the AdminServer, and seed a stopped server from one. */
import type { Command } from "commander";
import { cite } from "../../core/base/manual.ts";
import { run } from "../data/arguments.ts";
import { outliveOutput } from "../data/records.ts";
import type { AdminOptions } from "./admin-client.ts";
import { adminOf } from "./admin-client.ts";
import { EXIT_OUTCOME_UNKNOWN, restore } from "./restore.ts";
import type { RestoreOptions } from "./restore.ts";
import { save } from "./save.ts";
import type { SeedOptions } from "./seed.ts";
import { seedServer } from "./seed.ts";
import { printStatus } from "./status.ts";

const EXIT_HELP = `
Exit code: 0 done, 1 not done or the backup is damaged, 2 wrong arguments, 3 files unusable or in use,
${EXIT_OUTCOME_UNKNOWN} the outcome of a restore is unknown.`;

const ADMIN_HELP = `
The credentials are USER:PASSWORD, without spaces, in --auth-file or else in VIVARIUM_AUTH. Without them,
the server checks the client certificate if there is one, and otherwise the address of this machine.

For https, the zookeeper.ssl.* properties in --client-configuration or CLIENT_JVMFLAGS name the key and
trust stores, as for the shell. With a zoo.cfg, the default is its ssl.quorum stores, for the handshake only.
${EXIT_HELP}`;

const SAVE_HELP = `
It never replaces a file, and only the owner can read the backup. If it is killed, it can leave a file
that ends in .partial, which you may delete.`;

const SEED_HELP = `
Run it as the server's user. It verifies the backup, and writes it into dataDir as one snapshot. If the
server has files, it asks, and moves them to old.TIME. It deletes nothing.

If it is interrupted while it moves files, it leaves seeding.unfinished in dataDir. Vivarium then refuses
to start until you have run it again.

In an ensemble, stop and empty every member first, and seed every voter before you start any.
See ${cite("offlineRestore")}.
${EXIT_HELP}`;

const JSON_HELP = "print { ok, file, zxid, nodes, sessions, bytes, newestData, exact }";

export function register(command: Command): void {
  const act = (action: () => Promise<boolean>): Promise<void> => {
    // After a restore, the exit code 2 would say that it never takes effect.
    outliveOutput("any failure");
    return run(action, "backup");
  };
  const adminCommand = (name: string, description: string): Command =>
    command
      .command(name)
      .description(description)
      .argument("<server>", "its AdminServer as HOST:PORT or a URL, or its zoo.cfg")
      .option("--auth-file <file>", "a file with the line USER:PASSWORD")
      .option("--client-configuration <file>", "a properties file with TLS settings")
      .option("--timeout <seconds>", "give up if the server is silent for this long", "600")
      .addHelpText("after", ADMIN_HELP);
  command.addHelpText("after", EXIT_HELP);
  adminCommand("save", "download a backup from a running server, and verify it")
    .argument("<file>", "a new file, or a directory for a file that is named after the time")
    .option("--json", JSON_HELP)
    .addHelpText("after", SAVE_HELP)
    .action((server: string, file: string, options: AdminOptions & { json?: true }) =>
      act(() => save(adminOf(server, options), file, options.json ?? false)),
    );
  command
    .command("status")
    .description("verify a backup, and print what it holds")
    .argument("<file>", "a backup or a snapshot")
    .option("--json", `${JSON_HELP}, or { ok, file, damage }`)
    .action((file: string, options: { json?: true }) => act(() => printStatus(file, options.json ?? false)));
  adminCommand("restore", "replace the data of a running ensemble: says what it would do, and asks")
    .argument("<file>", "a backup")
    .option("-y, --yes", "do not ask")
    .option("--memory-only", "on Apache's server: replace the data in its memory, which a restart undoes")
    .action((server: string, file: string, options: AdminOptions & RestoreOptions) =>
      act(() => restore(adminOf(server, options), file, options)),
    );
  command
    .command("seed")
    .description("give a stopped server the data of a backup")
    .argument("<zoo.cfg>", "the server's configuration file")
    .argument("<backup>", "a backup, a snapshot, or a directory with snapshots and logs")
    .option("--log-dir <directory>", "with a directory: where its logs are")
    .option("-y, --yes", "do not ask")
    .addHelpText("after", SEED_HELP)
    .action((file: string, backup: string, options: SeedOptions) => act(() => seedServer(file, backup, options)));
}
