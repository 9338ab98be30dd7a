/** `vivarium data`: reads, repairs and purges logs and snapshots (Java: TxnLogToolkit, SnapshotFormatter, PurgeTxnLog). */
import type { Command } from "commander";
import { Option } from "commander";
import { QuorumConfig } from "../../core/quorum/config.ts";
import { EMPTY_COPY, parseCopy } from "../../core/server/loss-request.ts";
import { RETAINED_MIN } from "../../core/storage/rewrite/purge.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import { checkMounts } from "../../net/config/missing-mounts.ts";
import { acceptLoss, previewLoss } from "./accept-loss.ts";
import type { LogDirOption } from "./arguments.ts";
import { configOf, refuse, run, statOf } from "./arguments.ts";
import type { ExportOptions } from "./export.ts";
import { exportSubtree } from "./export.ts";
import type { HistoryOptions } from "./history.ts";
import { history } from "./history.ts";
import { print, verify } from "./inspect.ts";
import { listKept } from "./kept.ts";
import { purgeFiles } from "./purge.ts";
import type { RepairOptions } from "./repair.ts";
import { repair } from "./repair.ts";

const VERIFY_HELP = `
It only reads, and works on Apache's files too. With a data directory instead of a zoo.cfg, it
assumes forceSync=yes and the other defaults. If there are no logs, as in a backup of only a
snapshot, name the same directory again in --log-dir.

Exit code 1: a file is damaged, startup would fail, or startup would drop writes that may have been
acknowledged. The last case happens with forceSync=no, or after a power loss if nothing shows that
the logs were synced. "dropped" then counts those writes, and "backup seed" refuses the files.`;

const REPAIR_HELP = `
A standalone server gives up the damaged part of its history and everything after it.
A member of an ensemble is marked for a repair from the leader, which loses nothing.

If too many members are damaged or empty to elect a leader, start them all and see
"vivarium data accept-loss --help". --local does the same for one stopped member: it
then votes with what is left of its files, whether or not that is the best copy.`;

const ACCEPT_LOSS_HELP = `
Run it once, as the server's user, beside a running member whose log or "vivarium status"
names this command. Copy the command from there: --copy names the data that the status
showed, and the command fails if no voter that is present has it. Writes that this copy
lacks are no longer served, even if they were acknowledged. No file is deleted: a member
that has them sets them aside.

Without a flag it continues from the best copy, if there is no doubt which that is.

It first shows the writes in this member's logs that it gives up, and does not ask. To see
them before you decide, run it with --dry-run beside each member. That reads past damage, and
needs no snapshot. If the member's history may differ from the copy's, it counts all of the
member's writes, and then those after the copy's zxid.

It then waits up to 15 s for the outcome, and prints it, or what remains to be done.

Exit code: 0 if the server has taken the request, or after a dry run; 1 if it has not.`;

const TIMES_HELP = `
A zxid begins with 0x. A time is such as "14:30", "yesterday 9pm", "10 minutes ago" or
"2025-03-01 14:30:05 UTC". Without a zone it is local. A leader's clock can step back, so only
a zxid is beyond doubt.`;

const HISTORY_HELP = `${TIMES_HELP}

The summary names up to six sessions for each kind of mistake. Only the audit log has a session's
address and user. The last few writes of a log may not be committed.`;

const EXPORT_HELP = `${TIMES_HELP}

It leaves out /zookeeper and its quotas. If you copy a single snapshot.* file, keep its name.

It replays the logs onto a snapshot, and compares the result with the digest that the leader logged.
A backup that Apache made under load mixes several states, and needs --inexact. After a server was
seeded with such a backup, its exports count as exact, but still lack what the backup lacked.

Exit code 1: the files do not prove that state, or the path did not exist.`;

const KEPT_HELP = `
A purge keeps the following sets up to autopurge.keptSizeLimitInKb in all. By default that
is the size of the snapshots, the logs and the newest set, and a set with a file named
tailBytes.N counts as only N bytes.
  damaged    the files before a repair, or the end of a log after a power loss
  truncated  transactions that the leader may lack
  replaced   the files before the leader's snapshot replaced them; in data that 0.3.0 wrote

The sets set-aside, before-restore and abandoned-restore hold another history, or what an
accepted loss gave up. Only you delete these. The list leaves out the old.TIME directories.`;

export function register(command: Command): void {
  command.addHelpText(
    "after",
    "\nExit code: 0 intact or repaired, 1 damaged, 2 wrong arguments, 3 files unusable or in use.",
  );
  const serverCommand = (name: string, description: string): Command =>
    command
      .command(name)
      .description(description)
      .argument("<server>", "its zoo.cfg or its data directory")
      .option("--log-dir <directory>", "with a data directory: its dataLogDir");
  serverCommand("verify", "check every log and snapshot, and whether they recover")
    .option("--json", "print { ok, files, recovery }")
    .addHelpText("after", VERIFY_HELP)
    .action((server: string, options: LogDirOption & { json?: true }) =>
      run(() => verify(configOf(server, options), options.json ?? false)),
    );
  command
    .command("print")
    .description("print the transactions of a log, or the sessions and nodes of a snapshot")
    .argument("<file>", "a log or snapshot")
    .option("--data", "include node data and ACLs")
    .option("--json", "one JSON object for each line")
    .action((file: string, options: { json?: true; data?: true }) =>
      run(() =>
        statOf(file).isFile()
          ? print(file, options)
          : refuse(`${file} is not a file; name a log or snapshot in version-2`),
      ),
    );
  serverCommand("history", "list every change at or below a path, also of a running server")
    .argument("<path>", "the root of the subtree")
    .option("--since <zxid or time>", "leave out earlier changes")
    .option("--until <zxid or time>", "leave out later changes")
    .option("--data", "include node data and ACLs")
    .option("--json", "one JSON object for each line")
    .addHelpText("after", HISTORY_HELP)
    .action((server: string, path: string, options: HistoryOptions) => run(() => history(server, path, options)));
  command
    .command("export")
    .description("print a subtree as it was, as lines of JSON for the shell's import")
    .argument("<source>", "a server's zoo.cfg or data directory, or a backup")
    .argument("<path>", "the root of the subtree")
    .option("--log-dir <directory>", "with a data directory: its dataLogDir")
    .option("--at <zxid or time>", "the state after that transaction, or at that time (default: the newest)")
    .addOption(new Option("--before <zxid or time>", "the state just before it").conflicts("at"))
    .addOption(
      new Option("--deleted-by <session>", "each node that this session deleted, as it was then").conflicts([
        "at",
        "before",
      ]),
    )
    .addOption(
      new Option("--acls-set-by <session>", "each ACL that this session replaced").conflicts([
        "at",
        "before",
        "deletedBy",
      ]),
    )
    .option("--since <zxid or time>", "with a session: leave out its earlier changes")
    .option("--until <zxid or time>", "with a session: leave out its later changes")
    .option("--kept <name>", 'read this set of "vivarium data kept" instead of the current files')
    .addOption(
      new Option("--inexact", "export the newest state even if the files do not prove it, and mark it so").conflicts([
        "at",
        "before",
        "deletedBy",
        "aclsSetBy",
      ]),
    )
    .option("-o, --out <file>", "write a new file instead of standard output")
    .addHelpText("after", EXPORT_HELP)
    .action((source: string, path: string, options: ExportOptions) => run(() => exportSubtree(source, path, options)));
  serverCommand("kept", "list the files that recoveries have kept, and what they hold")
    .option("--json", "print { kept }")
    .addHelpText("after", KEPT_HELP)
    .action((server: string, options: LogDirOption & { json?: true }) =>
      run(() => listKept(configOf(server, options), options.json ?? false)),
    );
  serverCommand("repair", "repair a stopped server: says what it would do, asks, and keeps a copy")
    .option("--local", "give up the damaged part even on a member of an ensemble")
    .option("-y, --yes", "do not ask")
    .addHelpText("after", REPAIR_HELP)
    .action((server: string, options: LogDirOption & RepairOptions) =>
      run(() => {
        const config = configOf(server, options);
        return repair(config, hasPeers(config), options);
      }),
    );
  command
    .command("accept-loss")
    .description("end the wait after a quorum has lost data, or choose between two ensembles")
    .argument("<server>", "the zoo.cfg or data directory of a running member")
    .option("--log-dir <directory>", "with a data directory: its dataLogDir")
    .option("--copy <name>", 'continue from this copy, which "vivarium status" names')
    .addOption(new Option("--empty", "start an empty ensemble, if no voter that is present has data").conflicts("copy"))
    .option("--dry-run", "only show the writes on this member that it would give up")
    .addHelpText("after", ACCEPT_LOSS_HELP)
    .action(
      (
        server: string,
        { copy, empty, dryRun, logDir }: LogDirOption & { copy?: string; empty?: true; dryRun?: true },
      ) =>
        run(() => {
          const named =
            copy === undefined
              ? empty && EMPTY_COPY
              : (parseCopy(copy) ??
                refuse(`--copy ${copy}: expected a name from "vivarium status", such as 1f2e3d4c:0x100000005`));
          const config = configOf(
            server,
            logDir === undefined && statOf(server).isFile() ? {} : { logDir: logDir ?? server },
            dryRun ? "logs" : "both volumes",
          );
          if (!dryRun) checkMounts(config);
          if (config.server.ensemble === undefined)
            refuse(`${server} is not of a member of an ensemble; for a single server, use "vivarium data repair"`);
          return (dryRun ? previewLoss : acceptLoss)(config, named);
        }),
    );
  serverCommand("purge", "remove old snapshots, logs and kept files, also of a running server")
    .addHelpText("after", "\nIt removes kept files only if you name a zoo.cfg.")
    .argument("[snapDir]", "as in zkCleanup.sh: the dataDir, after the dataLogDir")
    .option("-n, --count <count>", `snapshots to keep, at least ${RETAINED_MIN} (default: autopurge.snapRetainCount)`)
    .action((server: string, snapDir: string | undefined, { logDir, count }: LogDirOption & { count?: string }) =>
      run(() => {
        if (count !== undefined && !(/^\d+$/.test(count) && Number(count) >= RETAINED_MIN))
          refuse(`-n ${count}: expected a number of snapshots, at least ${RETAINED_MIN}`);
        if (snapDir !== undefined && (logDir !== undefined || statOf(server).isFile() || statOf(snapDir).isFile()))
          refuse("name a zoo.cfg, a data directory, or the dataLogDir and then the dataDir");
        // Unlike the other commands, purge is safe when the logs are in another directory.
        const place = statOf(server).isFile() ? { logDir } : { logDir: logDir ?? server };
        const config = configOf(snapDir ?? server, place);
        // Only a zoo.cfg has the limit for kept files.
        const keptSizeLimit = statOf(server).isFile() ? (config.server.keptSizeLimit ?? -1) : Infinity;
        return purgeFiles(config, Number(count ?? config.server.snapRetainCount), keptSizeLimit);
      }),
    );
}

/** Whether the ensemble has other members. A data directory alone does not list them, so they are assumed to exist. */
function hasPeers({ server, ensemble }: ServeConfig): boolean {
  if (ensemble === undefined) return server.ensemble !== undefined;
  const members = QuorumConfig.parse(server.ensemble!.members);
  return "error" in members || members.voters.some((id) => id !== server.serverId);
}
