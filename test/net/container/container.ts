/** Plans the start of a container whose file system is a temporary directory. */
import fs from "node:fs";
import { Findings } from "../../../net/config/findings.ts";
import { type Plan, planStart } from "../../../net/container/plan.ts";
import { IMAGE_ENVIRONMENT } from "../../../net/container/variables.ts";
import { Site } from "../site.ts";

export type Variables = Record<string, string>;
export interface Container {
  /** Directories with a `version-2`. */
  readonly data?: readonly string[];
  readonly mounts?: readonly string[];
  readonly zooCfg?: string;
  /** Further empty files, and directories if they end with a slash. */
  readonly files?: readonly string[];
}

export interface Outcome extends Plan {
  readonly lines: string[] | undefined;
  readonly errors: string[];
  /** Without those below. */
  readonly warnings: string[];
  /** The warnings about data outside a volume. */
  readonly passing: string[];
  /** The warnings about a default. */
  readonly defaults: string[];
}

/** With the Dockerfile's environment, and an anonymous volume at each of its `VOLUME`s that has no mount. */
export function plan(variables: Variables, { data = [], mounts = [], zooCfg, files = [] }: Container = {}): Outcome {
  const site = new Site();
  for (const directory of data) site.write(`${directory}/version-2/snapshot.0`, "");
  for (const file of files) {
    if (file.endsWith("/")) fs.mkdirSync(site.path(file), { recursive: true });
    else site.write(file, "");
  }
  if (zooCfg !== undefined) site.write("conf/zoo.cfg", zooCfg);
  const lines = [
    "1 0 0:1 / / rw",
    ...["/data", "/datalog"].map((target) => `2 1 8:1 /volumes/${"a1".repeat(32)}/_data ${target} rw`),
    ...mounts.map((target) => `3 1 8:1 /volumes/named/_data ${target} rw`),
  ];
  const env = { ...IMAGE_ENVIRONMENT, VIVARIUM_CONTAINER: "image", ZOO_CONF_DIR: site.path("conf"), ...variables };
  const findings = new Findings();
  const result = planStart(site.path("conf/zoo.cfg"), env, findings, { root: site.root, mounts: lines.join("\n") });
  const warnings = findings.messages("strict", "warning");
  const passing = warnings.filter((text) => text.includes("ends with the container"));
  const defaults = warnings.filter((text) => /^\w+ is not set/.test(text));
  const wayBack = warnings.filter((text) => text.includes("before you run Apache's image"));
  return {
    ...result,
    lines: result.text?.split("\n"),
    errors: findings.messages("error"),
    warnings: warnings.filter((text) => ![...passing, ...defaults, ...wayBack].includes(text)),
    passing,
    defaults,
    wayBack,
  };
}
