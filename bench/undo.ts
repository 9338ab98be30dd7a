/** `npx tsx bench/undo.ts`: an export against a restart on the same files, and an import against the workload W5. */
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { createInterface } from "node:readline";
import { whole } from "../cli/options/integer.ts";
import { Process, temporaryDirectory } from "../test/interop/support/processes.ts";
import { COMMAND, ROOT } from "../test/support/project.ts";
import { script } from "../test/support/script.ts";

const { nodes, runs } = script("bench/undo.ts", "time an export and an import")
  .option("--nodes <n>", "nodes of 100 bytes, each created by a txn of its own", whole(1000), 1_000_000)
  .option("--runs <n>", "repetitions of the restart and the exports, in turns", whole(1), 3)
  .parse()
  .opts<{ nodes: number; runs: number }>();

function newServer(): string {
  const directory = temporaryDirectory("undo");
  fs.writeFileSync(
    path.join(directory, "zoo.cfg"),
    `dataDir=${directory}\nclientPort=0\nclientPortAddress=127.0.0.1\n`,
  );
  return directory;
}

/** Starts a server, calls `use` once it serves, and kills it. */
async function withServer<Result>(directory: string, use: (hosts: string) => Result): Promise<Result> {
  const server = new Process(process.execPath, [COMMAND, "serve", path.join(directory, "zoo.cfg")]);
  try {
    let [port, isServing] = [0, false];
    for await (const line of createInterface({ input: server.child.stdout! })) {
      const { msg, clientPort } = JSON.parse(line) as { msg: string; clientPort?: number };
      port = clientPort ?? port;
      isServing ||= msg === "serving";
      if (isServing && port !== 0) return use(`127.0.0.1:${port}`);
    }
    throw new Error(`the server exited with ${await server.ended}: ${server.err}`);
  } finally {
    await server.stop("SIGKILL");
  }
}

const load = (flags: string): string =>
  execFileSync(path.join(ROOT, "bench/server/zkload"), flags.split(" "), { encoding: "utf8" });
const since = (began: number): number => (performance.now() - began) / 1000;
const median = (values: readonly number[]): number => values.toSorted((a, b) => a - b)[values.length >> 1]!;

function secondsOf(...args: string[]): number {
  const began = performance.now();
  execFileSync(process.execPath, [COMMAND, ...args], { stdio: "pipe" });
  return since(began);
}

execFileSync("make", ["-s", "-C", path.join(ROOT, "bench/server"), "zkload"]);
const source = newServer();
let loadedAt = "";
await withServer(source, (hosts) => {
  load(`--hosts ${hosts} --preload ${nodes} --value 100 --sessions 8 --depth 64 --multi 1 --keep`);
  loadedAt = new Date().toJSON();
  secondsOf("shell", "-server", hosts, "create", "/small");
});
const files = path.join(source, "version-2");
const prepared = fs.readdirSync(files);
const file = path.join(source, "export.jsonl");
const exportWith = (...args: string[]): number => {
  fs.rmSync(file, { force: true });
  return secondsOf("data", "export", source, ...args, "--out", file);
};
const times = { restart: [] as number[], one: [] as number[], byTime: [] as number[], all: [] as number[] };
for (let run = 0; run < runs; run++) {
  const began = performance.now();
  times.restart.push(await withServer(source, () => since(began)));
  for (const name of fs.readdirSync(files)) if (!prepared.includes(name)) fs.rmSync(path.join(files, name));
  times.one.push(exportWith("/small"));
  times.byTime.push(exportWith("/", "--at", loadedAt));
  times.all.push(exportWith("/"));
}
const restart = median(times.restart);
console.log(`restart: ${restart.toFixed(2)} s`);
for (const [name, seconds] of [
  ["one node", times.one],
  ["all nodes", times.all],
  ["all nodes, at a time", times.byTime],
] as const)
  console.log(`export of ${name}: ${median(seconds).toFixed(2)} s, ${(median(seconds) / restart).toFixed(2)} restarts`);

await withServer(newServer(), (hosts) => {
  const w5 = `--hosts ${hosts} --sessions 16 --depth 64 --value 100 --nodes 100 --mix create=100 --json`;
  const rate = (JSON.parse(load(w5)) as { ops_per_s: number }).ops_per_s;
  const seconds = secondsOf("shell", "-server", hosts, "import", "-y", file);
  const ratio = (nodes / seconds / rate).toFixed(2);
  console.log(
    `import: ${seconds.toFixed(2)} s, ${Math.round(nodes / seconds)} nodes/s, ${ratio} of W5's ${Math.round(rate)}/s`,
  );
});
