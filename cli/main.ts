#!/usr/bin/env node
/** The `vivarium` command. Each subcommand is a module that is loaded only when it runs, which keeps the start fast. */
import "./own-imports.ts";
import { Command } from "commander";
import { ignoreDebugSignal } from "./debug-signal.ts";
import { addAliases } from "./options/aliases.ts";
import { GROUPS } from "./subcommands.ts";
import { cite } from "../core/base/manual.ts";
import { escapeControls } from "../core/base/printable.ts";
import { VERSION } from "../real/version.ts";

const [, , wanted, topic] = process.argv;
// Before the subcommand is loaded, which takes most of the start.
if (wanted === "serve" || wanted === "ensemble") ignoreDebugSignal();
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
  .version(VERSION, "-V, --version", "print the version of this package")
  // Options belong to the command that they come after: "explore" and "explore merge" both have an --out.
  .enablePositionalOptions()
  .showHelpAfterError("(vivarium --help lists the commands)")
  // A shell's wildcard can put the name of any file into the message.
  .configureOutput({ outputError: (text, write) => write(escapeControls(text)) })
  .exitOverride((error) => {
    // ZooKeeper's exit code for an invalid invocation is 2; commander's is 1.
    process.exit(error.exitCode === 0 ? 0 : 2);
  });
for (const { heading, commands } of GROUPS) {
  for (const { name, summary, load } of commands) {
    const command = program.command(name).description(summary).helpGroup(heading);
    command.copyInheritedSettings(program);
    command.showHelpAfterError(`(vivarium ${name} --help lists the options)`);
    if (wanted !== name && (wanted !== "help" || topic !== name)) continue;
    (await load()).register(command);
    addAliases(command);
  }
}
program.commandsGroup("Help:").helpCommand("help [command]", "show the options of a command");
program.addHelpText("after", `\nTo test Node code in its unit tests, follow ${cite("tutorial")}.`);
await program.parseAsync();
