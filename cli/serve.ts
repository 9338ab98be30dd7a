/**
 * `vivarium serve [zoo.cfg]`: runs a server in the foreground, like `zkServer.sh start-foreground`. With
 * `--supervised`, the server reports its protocol events ("facts") to its parent process.
 */
import { Option } from "commander";
import type { Command } from "commander";
import { configFromSettings, readConfigFile } from "../net/config/file.ts";
import type { ServeConfig } from "../net/config/file.ts";
import type { LogLevel } from "../net/logging/logger.ts";
import { ExitCode, StartError } from "../net/system/start-error.ts";
import { asConfigError } from "../net/system/system-error.ts";
import { serve } from "../real/servers/serve.ts";
import { reportingFacts } from "../real/servers/supervision.ts";
import { LOG_LEVELS } from "./options/log-levels.ts";

interface ServeOptions {
  readonly port: string;
  readonly data: string;
  readonly logLevel: LogLevel;
  readonly strict?: true;
  readonly supervised?: true;
}

export function register(command: Command): void {
  command
    .argument("[zoo.cfg]", "Apache ZooKeeper configuration file; default: 127.0.0.1:2181, data in ./data")
    .option("-p, --port <port>", "client port (without a zoo.cfg)", "2181")
    .option("-d, --data <directory>", "data directory (without a zoo.cfg)", "data")
    .option("--strict", "refuse unknown keys and invalid values instead of warning")
    .addOption(new Option("--log-level <level>", "minimum log level").choices(LOG_LEVELS).default("info"))
    .addOption(new Option("--supervised", "report to the process that started this one, and end with it").hideHelp())
    .addHelpText("after", "\nWith a zoo.cfg, -D properties are also read from SERVER_JVMFLAGS and JVMFLAGS.")
    .action(async (file: string | undefined, options: ServeOptions) => {
      const conflicting = (["port", "data"] as const).find((name) => command.getOptionValueSource(name) === "cli");
      if (file !== undefined && conflicting !== undefined) {
        const flag = conflicting === "data" ? "--data (or --data-dir)" : "--port";
        command.error(`error: ${flag} is for a server without a zoo.cfg; write it into ${file} instead`);
      }
      const { logLevel, supervised = false } = options;
      const env = supervised ? {} : process.env;
      const container = env["VIVARIUM_CONTAINER"] === undefined ? undefined : await import("../net/container/start.ts");
      const configure = (): ServeConfig => {
        const { strict } = options;
        try {
          if (file !== undefined)
            return container?.prepareServer(file, env, strict) ?? readConfigFile(file, { strict, env });
          const config = embeddedConfig(options);
          container?.prepareUser([config.dataDir], env);
          return config;
        } catch (error) {
          throw asConfigError(error, file);
        }
      };
      process.exitCode = await serve(configure, {
        logLevel,
        supervised,
        listening: supervised ? reportingFacts : (facts) => facts,
      });
    });
}

function embeddedConfig({ port, data }: ServeOptions): ServeConfig {
  if (!/^\d{1,5}$/.test(port) || Number(port) > 65_535) {
    throw new StartError(`--port: "${port}" is not a port; write e.g. --port 2181`, ExitCode.invocation);
  }
  const settings = { clientPort: port, clientPortAddress: "127.0.0.1", dataDir: data, tickTime: 2000 };
  const flagOfKey: Readonly<Record<string, string>> = { clientPort: "--port", dataDir: "--data" };
  return { ...configFromSettings(settings), where: (key) => flagOfKey[key] ?? key };
}
