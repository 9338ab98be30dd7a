/** The subcommands. To add one, export a {@link Register} named `register` from cli/<name>.ts and add a row. */
import type { Command } from "commander";

/** Gives a subcommand its arguments, options and action. */
export type Register = (command: Command) => void;

export interface Subcommand {
  readonly name: string;
  readonly summary: string;
  readonly load: () => Promise<{ readonly register: Register }>;
}

/** The commands of one kind of user. The one to try first comes first. */
export interface Group {
  readonly heading: string;
  readonly commands: readonly Subcommand[];
}

export const GROUPS: readonly Group[] = [
  {
    heading: 'Run servers (start with "vivarium ensemble"):',
    commands: [
      { name: "ensemble", summary: "run a local ensemble", load: () => import("./ensemble.ts") },
      { name: "shell", summary: "read and change nodes, as zkCli does", load: () => import("./shell/command.ts") },
      { name: "doctor", summary: "check a zoo.cfg and its data before a migration", load: () => import("./doctor.ts") },
      { name: "serve", summary: "run one server", load: () => import("./serve.ts") },
      {
        name: "status",
        summary: "print a server's mode, or a table of an ensemble",
        load: () => import("./status/command.ts"),
      },
      { name: "backup", summary: "save, check and restore backups", load: () => import("./backup/command.ts") },
      {
        name: "data",
        summary: "verify, print, export, repair and purge logs and snapshots",
        load: () => import("./data/command.ts"),
      },
    ],
  },
  {
    heading: 'Replay seeded failures (start with "vivarium replay two-leaders"):',
    commands: [
      {
        name: "replay",
        summary: "replay a seed or scenario and print its timeline",
        load: () => import("./replay/command.ts"),
      },
      { name: "scenarios", summary: "list the built-in scenarios", load: () => import("./scenarios.ts") },
      {
        name: "explore",
        summary: "search seeds for invariant violations",
        load: () => import("./explore/command.ts"),
      },
      {
        name: "shrink",
        summary: "minimize a failing scenario",
        load: () => import("./shrink/command.ts"),
      },
      { name: "check", summary: "check whether a history is linearizable", load: () => import("./check.ts") },
    ],
  },
  {
    heading: 'Test your own client code (start with "vivarium chaos --help"):',
    commands: [
      {
        name: "chaos",
        summary: "run a client in any language under seeded faults",
        load: () => import("./chaos/command.ts"),
      },
      {
        name: "spread",
        summary: "run your simulation tests with many seeds on all cores",
        load: () => import("./spread.ts"),
      },
      {
        name: "torture",
        summary: "test a client library against known failure modes",
        load: () => import("./torture/command.ts"),
      },
    ],
  },
];

export const SUBCOMMANDS: readonly Subcommand[] = GROUPS.flatMap(({ commands }) => commands);
