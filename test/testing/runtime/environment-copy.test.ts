import { expect, test } from "vitest";
import { simulate } from "../../../testing/index.ts";
import { copyOfEnvironment } from "../../../testing/runtime/environment-copy.ts";

test("a copy of Windows' environment ignores the case of names, and keeps their first spelling", () => {
  const real = new Proxy(
    { Path: "C:/bin" },
    { get: (_, name) => (/^path$/i.test(String(name)) ? "C:/bin" : undefined) },
  );
  const env = copyOfEnvironment(real);
  expect([env["PATH"], "path" in env, Object.hasOwn(env, "pATH")]).toEqual(["C:/bin", true, true]);
  env["PATH"] = 7;
  expect({ ...env }).toEqual({ Path: "7" });
  delete env["path"];
  expect(Object.keys(env)).toEqual([]);
});

test("a copy of another environment tells names apart by case", () => {
  const env = copyOfEnvironment({ PATH: "/bin", http_proxy: "a", HTTP_PROXY: "a" });
  env["Path"] = "other";
  expect([env["PATH"], env["path"], env["Path"]]).toEqual(["/bin", undefined, "other"]);
});

test("a simulated process finds the same spellings of PATH as its test", () => {
  const spellings = () => ["PATH", "Path", "path"].map((name) => process.env[name]);
  const outside = spellings();
  return simulate({ runs: 1, faults: [] }, async (world) => {
    expect(await world.process("ann", spellings).done).toEqual(outside);
  });
});
