import { expect, test } from "vitest";
import { checkPaths, isolateEnvironment, registryVariables, workersFor } from "./machine.ts";

const KEPT = { PATH: "/bin", CI_FULL: "1", VIVARIUM_APACHE: "/opt/zookeeper" };
const FOR_NPM = { https_proxy: "http://127.0.0.1:1", NO_PROXY: "localhost", NODE_EXTRA_CA_CERTS: "ca.pem" };

test("the tests inherit no settings, but npm gets its own back, also if the configuration is loaded twice", () => {
  const env = { ...KEPT, ...FOR_NPM, NODE_ENV: "production", ZOO_MY_ID: "7", JVMFLAGS: "-Dx", VIVARIUM_RUNS: "1" };
  expect(isolateEnvironment(env, true)).toEqual(["VIVARIUM_RUNS"]);
  expect(isolateEnvironment(env, true)).toEqual([]);
  expect(env).toEqual({ ...KEPT, NODE_ENV: "test", TEST_REGISTRY_VARIABLES: expect.any(String) });
  expect(registryVariables(env)).toEqual(FOR_NPM);
});

test("the command that replays one test keeps its variable", () => {
  const env = { VIVARIUM_REPLAY: "run.json" };
  expect(isolateEnvironment(env, false)).toEqual([]);
  expect(env.VIVARIUM_REPLAY).toBe("run.json");
});

test.each([
  [1, 16, 1],
  [2, 16, 2],
  [128, 512, 4],
  [16, 2, 2],
  [16, 0.5, 1],
])("%i cores and %d GiB give %i workers", (cores, gibibytes, workers) => {
  expect(workersFor(cores, gibibytes * 2 ** 30)).toBe(workers);
});

test("a path in which vitest cannot run is refused with the cause", () => {
  expect(() => checkPaths("/C#", "/tmp")).toThrow("from /C#. Use a clone whose path has no #");
  expect(() => checkPaths("/a", "/50%")).toThrow("from /50%. Set TMPDIR");
  expect(() => checkPaths("/Zoë's Projects (2)", "/tmp")).not.toThrow();
});
