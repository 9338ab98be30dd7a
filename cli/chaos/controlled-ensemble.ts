/**
 * `vivarium ensemble --control`: a long-running ensemble behind a proxy that injects faults. Through an HTTP API, tests
 * request faults and report entering and leaving critical sections, which are checked for mutual exclusion.
 */
import { once } from "node:events";
import { renameSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { readConfigFile } from "../../net/config/file.ts";
import { standardOutput } from "../../net/logging/logger.ts";
import { ExitCode, StartError } from "../../net/system/start-error.ts";
import { Injector } from "../../real/control/injector.ts";
import { describeFault } from "../../real/control/records.ts";
import { RealEnsemble } from "../../real/ensemble.ts";
import type { Launch } from "../../real/servers/server-process.ts";
import { ServerProcess } from "../../real/servers/server-process.ts";
import { HAS_TERMINAL, isEcho } from "../../real/servers/signals.ts";
import { scenario } from "../../sim/scenario/scenario.ts";
import type { EnsembleOptions } from "../ensemble-options.ts";
import { controlRoutes } from "../../real/chaos/control-routes.ts";
import { serveControl } from "../../real/chaos/control-server.ts";
import { Sections } from "../../real/chaos/sections.ts";
import { electionLimitOf, waitFor } from "../../real/chaos/wait.ts";
import type { OutputKind } from "../../net/system/output-file.ts";
import { requireOwnFile } from "../../real/servers/layout.ts";
import { escapeLine } from "../../core/base/printable.ts";

const CONTROL_FILE: OutputKind = {
  name: "the control file of an ensemble",
  head: /^\{"hosts":".*","url":".*","token":"/,
};

type Print = (line: string) => void;

const RESTART_MICROS = 1_000_000;

/** Runs until a signal. Returns 1 if mutual exclusion was violated; throws a {@link StartError}. */
export async function runControlled(options: EnsembleOptions, print: Print): Promise<number> {
  const { servers: voters, observers, dataDir, basePort, restart } = options;
  const stop = new AbortController();
  const { signal } = stop;
  const stopped = once(signal, "abort");
  const exited = (what: string, server: string): void => {
    if (!ensemble.serves) return stop.abort(new StartError(what, ExitCode.unexpected));
    print(`${what.replace(/: $/, "")}; ${restart ? "restarting it" : "POST /heal restarts it"}`);
    if (restart) ensemble.world.host(server).startLater(RESTART_MICROS);
  };
  const ensemble = new RealEnsemble(
    scenario({ name: "ensemble", voters, observers }),
    exited,
    launcher(options, print),
    { onError: ({ message }) => print(message) },
  );
  // No timeline is printed, so stop collecting the servers' events.
  ensemble.events.ordered.close();
  ensemble.events.outline.close();
  const injector = new Injector(ensemble);
  injector.onStruck = ({ fault }) => print(`fault: ${describeFault(fault)}`);
  const sections = new Sections(injector);
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.on(name, () => {
      if (name === "SIGHUP" && !HAS_TERMINAL) return;
      if (!isEcho()) ensemble.abandon();
      stop.abort(name);
    });
  }

  const file = path.join(dataDir, "control.json");
  for (const stale of [file, `${file}.tmp`]) {
    requireOwnFile(stale, CONTROL_FILE);
    rmSync(stale, { force: true });
  }
  const control = await serveControl(
    controlRoutes(injector, sections, signal),
    options.control === true ? 0 : options.control,
  );
  try {
    const locals = await ensemble.layOut(dataDir, options.set, { basePort, admin: true, proxied: true });
    if (readConfigFile(locals[0]!.configFile, { strict: true }).server.reconfigEnabled)
      throw new StartError(
        "--control cannot be used with reconfigEnabled: behind the proxy, each server has its own addresses for the others",
        ExitCode.invocation,
      );
    const hosts = injector.clients.get(await injector.addClient(locals.map(({ proxyPort }) => proxyPort!)));
    const limit = electionLimitOf(ensemble);
    await ensemble.start(async (message, condition) => {
      if (!(await waitFor(condition, limit, signal)))
        throw new StartError(`${message} after ${limit} ms`, ExitCode.unexpected);
    });
    const { url, token } = control;
    // Fixtures wait for this file, so it must appear complete.
    writeFileSync(`${file}.tmp`, `${JSON.stringify({ hosts, url, token })}\n`, { mode: 0o600, flag: "wx" });
    renameSync(`${file}.tmp`, file);
    standardOutput().write(`
  A ZooKeeper ensemble is listening on ${hosts}
  Its data and logs are in ${escapeLine(dataDir)}
  Control API:   ${url} (faults call this connect string client1)
  Its token:     ${escapeLine(file)}
  To stop it:    Ctrl-C

`);
    await stopped;
  } catch (error) {
    // A string is the name of a signal that arrived during startup.
    if (typeof error !== "string") throw error;
  } finally {
    control.close();
    injector.disarm();
    rmSync(file, { force: true });
    await ensemble.world.end(!ensemble.serves);
  }
  print("every server has stopped");
  if (sections.violation === undefined) return 0;
  print(`mutual exclusion was violated: ${sections.violation.what}`);
  return 1;
}

function launcher({ logLevel }: EnsembleOptions, print: Print): Launch {
  return (server, events) =>
    new ServerProcess(
      server,
      {
        ended: (ending) => events.ended(ending),
        message(line) {
          if (line.kind === "fact" && line.name === "established") print(`server ${server.id} leads, epoch ${line.a}`);
          events.message(line);
        },
      },
      {
        logLevel,
        reported(report) {
          if (report.kind === "started" && report.adminPort !== undefined)
            print(`status page of server ${server.id}: http://127.0.0.1:${report.adminPort}/`);
        },
      },
    );
}
