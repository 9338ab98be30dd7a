/** `npm run bench:performance`: measures, and writes the tables and the chart of docs/reference/performance.md. */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { Option } from "commander";
import { script } from "../../test/support/script.ts";
import { drawChart, pointsOf, RATES, workloadAt } from "./chart.ts";
import type { Side } from "./figures.ts";
import { Figures } from "./figures.ts";
import { formatTable, WORKLOADS } from "./table.ts";

const PAGE = "docs/reference/performance.md";
const CHART = "docs/images/latency.svg";
const SAVED = ".vivarium/performance";
/** Written last, so it marks a complete run. */
const MACHINE = `${SAVED}/machine.txt`;
const METHOD = ["-n", "3", "-k", "5", "-s", "2", "-u", "0.3"];
/** The seconds of a warm-up, at most. Most workloads are steady much sooner. */
const WARM_UP: Readonly<Record<Side, number>> = { Vivarium: 40, "Apache, tuned": 90, "Apache, default": 90 };
/** Each Apache's name for `--against`. */
const PEERS: Readonly<Partial<Record<Side, string>>> = {
  "Apache, tuned": "apache",
  "Apache, default": "apache-default",
};
/** The sides of each run. `npm run bench` puts this checkout last. */
const RUNS = {
  plain: ["Apache, tuned", "Apache, default", "Vivarium"],
  tls: ["Apache, tuned", "Vivarium"],
} as const satisfies Record<string, readonly Side[]>;
type Run = keyof typeof RUNS;
const BEFORE_CHART = "X5";
/** The highest load comes first, because it warms the servers up soonest. */
const LOADS = RATES.toReversed().map(workloadAt);

const command = script("bench:performance", `measures against Apache for about an hour, and writes ${PAGE}`)
  .option("--saved", `measure nothing, and use the last run's figures in ${SAVED}`)
  .addOption(new Option("--chart", "measure and draw only the chart, in about ten minutes").conflicts("saved"))
  .parse();
process.chdir(path.join(import.meta.dirname, "../.."));

const { saved, chart } = command.opts<{ saved?: true; chart?: true }>();
if (saved && !existsSync(MACHINE)) command.error(`error: ${SAVED} has no complete run`);
if (!saved) prepare();
if (chart) measure("plain", ["-w", LOADS.join()]);
else if (!saved) measureAll();
writeFileSync(CHART, drawChart(pointsOf(figuresOf("plain")), describeCores()));
console.log(`Wrote ${CHART}.`);
if (!chart) writePage();

function prepare(): void {
  // Fails now, and not after the measurement, if the plotting library cannot be installed or draws nothing.
  drawChart([{ side: "Vivarium", rate: 2000, median: 2, least: 1, most: 3 }], describeCores());
  rmSync(SAVED, { recursive: true, force: true });
  mkdirSync(SAVED, { recursive: true });
}

function measureAll(): void {
  const workloads = Object.keys(WORKLOADS);
  measure("plain", ["-w", workloads.toSpliced(workloads.indexOf(BEFORE_CHART) + 1, 0, ...LOADS).join()]);
  measure("tls", ["-w", workloads.join(), "-t"]);
  writeFileSync(MACHINE, describeMachine());
}

function measure(run: Run, options: readonly string[]): void {
  const file = path.resolve(SAVED, `${run}.tsv`);
  const against = RUNS[run].flatMap((side) => PEERS[side] ?? []).flatMap((peer) => ["--against", peer]);
  const warmUps = RUNS[run].map((side) => WARM_UP[side]).join();
  const words = ["bench/server/run.sh", ...against, ...METHOD, "-W", warmUps, ...options, "-o", file];
  const { status } = spawnSync("bash", words, { stdio: "inherit" });
  if (status === 0) return;
  console.error(`The measurement failed, so ${PAGE} is unchanged.`);
  process.exit(status ?? 1);
}

function describeMachine(): string {
  const output = (program: string, ...words: string[]): string => execFileSync(program, words, { encoding: "utf8" });
  const node = output(process.env["NODE"] ?? "node", "-p", "process.versions.node").trim();
  const java = process.env["JAVA"] ?? "java";
  const classPath = output("bench/server/apache-ensemble.sh", "class-path").trim();
  const versionIn = (text: string): string => /\d+(\.\d+)*/.exec(text)?.[0] ?? text;
  const apache = versionIn(output(java, "-cp", classPath, "org.apache.zookeeper.Version"));
  return [
    `Vivarium ran on Node ${node}, and Apache ZooKeeper ${apache} on Java ${versionIn(output(java, "--version"))}.`,
    `**Three servers and the load generator shared ${os.availableParallelism()} cores** (${os.cpus()[0]?.model}) and one disk.`,
  ].join("\n");
}

function describeCores(): string {
  return `${os.availableParallelism()} cores (${os.cpus()[0]?.model})`;
}

function figuresOf(run: Run): Figures {
  return new Figures(readFileSync(`${SAVED}/${run}.tsv`, "utf8"), RUNS[run]);
}

function writePage(): void {
  const sections = {
    machine: readFileSync(MACHINE, "utf8"),
    plain: formatTable(figuresOf("plain")),
    tls: formatTable(figuresOf("tls")),
  };
  let page = readFileSync(PAGE, "utf8");
  for (const [name, text] of Object.entries(sections)) {
    const section = new RegExp(`(?<=<!-- measured: ${name} -->)[^]*?(?=<!-- /measured -->)`);
    if (!section.test(page))
      throw new Error(`${PAGE} lacks the comment "measured: ${name}". Add it, and pass --saved.`);
    page = page.replace(section, () => `\n\n${text}\n\n`);
  }
  writeFileSync(PAGE, page);
  execFileSync("npx", ["oxfmt", PAGE]);
  console.log(`Wrote ${PAGE}. Check that the README's claims still hold.`);
}
