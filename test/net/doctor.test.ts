import { expect, test } from "vitest";
import { diagnose } from "../../net/doctor/doctor.ts";
import { Site } from "./site.ts";

test.each([
  ["an audit log that cannot be opened", "audit.enable=true", "logs/zookeeper_audit.log/file"],
  ["a directory that may not be created", "datadir.autocreate=false", "data/file"],
])("doctor fails with the start's own message for %s", async (_, line, file) => {
  const site = new Site(line);
  site.write(file, "");
  const env = { ZOO_LOG_DIR: site.path("logs") };
  const { findings } = await diagnose(site.file, env);
  const { message } = await site.start({ env }).catch((error) => error);
  expect(findings).toContainEqual(expect.objectContaining({ severity: "error", message }));
});
