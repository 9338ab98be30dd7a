/** `node bench/undo.ts`: an export against a restart on the same files, an import against W5, and its advancing. */
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { createInterface } from "node:readline";
import { whole } from "../cli/options/integer.ts";
import { Process, temporaryDirectory } from "../test/interop/support/processes.ts";
import { COMMAND, ROOT } from "../test/support/project.ts";
import { script } from "../test/support/script.ts";

const { nodes, runs, steps, beside } = script("bench/undo.ts", "time an export and an import")
  .option("--nodes <n>", "nodes of 100 bytes, each created by a txn of its own", whole(1000), 1_000_000)
  .option("--runs <n>", "repetitions of the restart and the exports, in turns", whole(1), 3)
  .option("--steps <n>", "by which a counter and a version are advanced", whole(1000), 1_000_000)
  .option("--beside <checkout>", "also time the export and import of another built checkout, in turns")
  .parse()
  .opts<{ nodes: number; runs: number; steps: number; beside?: string }>();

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

const secondsOf = (...args: string[]): number => secondsWith(COMMAND, ...args);

function secondsWith(command: string, ...args: string[]): number {
  const began = performance.now();
  execFileSync(process.execPath, [command, ...args], { stdio: "pipe" });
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
  for (const field of ["counter", "version"]) {
    const acl = [{ scheme: "world", id: "anyone", perms: "cdrwa" }];
    const lines = [
      { type: "export", version: 1, path: `/${field}` },
      { type: "node", path: `/${field}`, data: "x".repeat(100), acl, [field]: steps },
      { type: "end", nodes: 1 },
    ];
    fs.writeFileSync(file, lines.map((line) => JSON.stringify(line)).join("\n"));
    const pace = steps / secondsOf("shell", "-server", hosts, "import", "-y", `-${field}s`, "-limit", `${steps}`, file);
    console.log(`advance of a ${field}: ${Math.round(pace)} steps/s, ${(pace / rate).toFixed(2)} of W5`);
  }
});

if (beside !== undefined) {
  const sides = [COMMAND, path.resolve(beside, "dist/cli/main.js")].map((command) => ({
    command,
    export: [] as number[],
    import: [] as number[],
  }));
  for (let run = 0; run < runs; run++) {
    for (const side of run % 2 === 0 ? sides : sides.toReversed()) {
      fs.rmSync(file);
      side.export.push(secondsWith(side.command, "data", "export", source, "/", "--out", file));
      side.import.push(
        await withServer(newServer(), (hosts) =>
          secondsWith(side.command, "shell", "-server", hosts, "import", "-y", "-counters", file),
        ),
      );
    }
  }
  for (const step of ["export", "import"] as const) {
    const [own, other] = sides.map((side) => median(side[step])) as [number, number];
    console.log(`${step}: ${own.toFixed(2)} s, ${(own / other).toFixed(2)} of the time of ${beside}`);
  }
}
