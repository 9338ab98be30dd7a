/** What a run of the tests takes from the machine, and what it sets itself. vitest.config.ts applies this. */
import { V8_FLAGS } from "../../cli/workers/v8-flags.ts";

/** Most of the tests' time goes to simulations. Optimizing a function that only a few tests call costs more than it saves. */
export const WORKER_FLAGS: readonly string[] = [...V8_FLAGS, "--invocation-count-for-turbofan=30000"];

/** Settings of a server or a client, which a machine that runs ZooKeeper may have. */
const OF_ZOOKEEPER = /^(ZOO_|ZOOKEEPER_|ZOOCFG|KAFKA_|KRB5)|^((CLIENT_|SERVER_)?JVMFLAGS|ALLOW_ANONYMOUS_LOGIN)$/;
/** These change how Node connects, or what the processes of a test print. */
const OF_NODE =
  /^NODE_(USE_ENV_PROXY|TLS_REJECT_UNAUTHORIZED|DEBUG|NO_WARNINGS|PENDING_DEPRECATION)$|^(DEBUG|FORCE_COLOR|COLUMNS)$/;
/** gRPC and undici would send a simulated process's requests to a proxy that the simulation does not have. */
const OF_PROXIES = /^(https?|all|grpc|no)_proxy$/i;
/** VIVARIUM_APACHE only says where Apache's server is installed. */
const OF_VIVARIUM = /^VIVARIUM_(?!APACHE$)/;

/** Holds the variables with which npm reaches its registry, as JSON. */
const FOR_NPM = "TEST_REGISTRY_VARIABLES";

/**
 * Removes the variables that would change a test's result. Those of Vivarium stay unless `isWholeSuite`, so that the
 * printed command replays a failed test. Returns the names of those of Vivarium that it has removed.
 */
export function isolateEnvironment(env: NodeJS.ProcessEnv, isWholeSuite: boolean): string[] {
  const names = Object.keys(env);
  // Only npm needs these.
  const forNpm = names.filter((name) => OF_PROXIES.test(name) || name === "NODE_EXTRA_CA_CERTS");
  env[FOR_NPM] ??= JSON.stringify(Object.fromEntries(forNpm.map((name) => [name, env[name]])));
  const foreign = names.filter((name) => OF_ZOOKEEPER.test(name) || OF_NODE.test(name));
  const own = isWholeSuite ? names.filter((name) => OF_VIVARIUM.test(name)) : [];
  for (const name of [...forNpm, ...foreign, ...own]) delete env[name];
  env["NODE_ENV"] = "test";
  return own;
}

/** What {@link isolateEnvironment} has removed, and a test that runs npm needs. */
export function registryVariables(env: NodeJS.ProcessEnv): Record<string, string> {
  return JSON.parse(env[FOR_NPM] ?? "{}");
}

/**
 * Each worker compiles all code again and claims one of the 31 blocks of free-port.ts, so more gain little. A container
 * may also report the cores of its host, but get the time of one or two.
 */
const WORKERS_MAX = 4;
const BYTES_PER_WORKER = 2 ** 30;

export function workersFor(cores: number, memoryBytes: number): number {
  return Math.max(1, Math.min(cores, WORKERS_MAX, Math.floor(memoryBytes / BYTES_PER_WORKER)));
}

/** vitest takes paths for URLs. Tests would fail with errors that do not name this cause. */
export function checkPaths(checkout: string, temporary: string): void {
  const remedies = [
    [checkout, "Use a clone"],
    [temporary, "Set TMPDIR (on Windows, TEMP) to a directory"],
  ] as const;
  for (const [folder, remedy] of remedies) {
    if (/[#%?]/.test(folder))
      throw new Error(`vitest cannot load modules from ${folder}. ${remedy} whose path has no #, % or ?.`);
  }
}
