#!/usr/bin/env node
/**
 * The `vivarium` command. Each subcommand is a module that is loaded only when it runs, which keeps the start fast.
 * To add one, export a {@link Register} named `register` from cli/<name>.ts and add a row.
 */
import { readFileSync } from "node:fs";
import { Command } from "commander";
import { addAliases } from "./options/aliases.ts";

/** Gives a subcommand its arguments, options and action. */
export type Register = (command: Command) => void;

interface Subcommand {
  readonly name: string;
  readonly summary: string;
  readonly load: () => Promise<{ readonly register: Register }>;
}

const SUBCOMMANDS: readonly Subcommand[] = [
  { name: "backup", summary: "save, check and restore backups", load: () => import("./backup/command.ts") },
  {
    name: "chaos",
    summary: "run a client in any language under seeded faults",
    load: () => import("./chaos/command.ts"),
  },
  { name: "doctor", summary: "check a zoo.cfg and its data before a migration", load: () => import("./doctor.ts") },
  {
    name: "data",
    summary: "verify, print, export, repair and purge logs and snapshots",
    load: () => import("./data/command.ts"),
  },
  { name: "ensemble", summary: "run a local ensemble", load: () => import("./ensemble.ts") },
  {
    name: "explore",
    summary: "search seeds for invariant violations",
    load: () => import("./explore/command.ts"),
  },
  {
    name: "replay",
    summary: "replay a seed or scenario and print its timeline",
    load: () => import("./replay/command.ts"),
  },
  { name: "scenarios", summary: "list the built-in scenarios", load: () => import("./scenarios.ts") },
  { name: "serve", summary: "run one server", load: () => import("./serve.ts") },
  { name: "shell", summary: "read and change nodes, as zkCli does", load: () => import("./shell/command.ts") },
  {
    name: "shrink",
    summary: "minimize a failing scenario",
    load: () => import("./shrink/command.ts"),
  },
  {
    name: "spread",
    summary: "run your simulation tests with many seeds on all cores",
    load: () => import("./spread.ts"),
  },
  { name: "status", summary: "print a server's mode, as zkServer.sh status does", load: () => import("./status.ts") },
  {
    name: "torture",
    summary: "test a client library against known failure modes",
    load: () => import("./torture/command.ts"),
  },
  { name: "check", summary: "check whether a history is linearizable", load: () => import("./check.ts") },
];

process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  // `serve`, `explore` and others add their own listener, and keep running.
  if (process.stdout.listenerCount("error") > 1) return;
  // The reader closed the pipe, as `head` does.
  if (error.code === "EPIPE") process.exit();
  process.stderr.write(`vivarium: the output cannot be written: ${error.message}\n`);
  process.exit(2);
});
const program = new Command("vivarium")
  .description("A ZooKeeper-compatible server, client and deterministic simulator")
  .version(packageVersion(), "-V, --version", "print the version of this package")
  // Options belong to the command that they come after: "explore" and "explore merge" both have an --out.
  .enablePositionalOptions()
  .showHelpAfterError("(vivarium --help lists the commands)")
  .exitOverride((error) => {
    // ZooKeeper's exit code for an invalid invocation is 2; commander's is 1.
    process.exit(error.exitCode === 0 ? 0 : 2);
  });
const [, , wanted, topic] = process.argv;
for (const { name, summary, load } of SUBCOMMANDS) {
  const command = program.command(name).description(summary);
  command.copyInheritedSettings(program);
  command.showHelpAfterError(`(vivarium ${name} --help lists the options)`);
  if (wanted !== name && (wanted !== "help" || topic !== name)) continue;
  (await load()).register(command);
  addAliases(command);
}
await program.parseAsync();

function packageVersion(): string {
  const text = readFileSync(new URL("../../package.json", import.meta.url), "utf8");
  return (JSON.parse(text) as { version: string }).version;
}
