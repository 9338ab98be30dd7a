/** `npm run bench:restart`: how long a server takes from its start until it serves a large tree. */
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { createInterface } from "node:readline";
import { whole } from "../cli/options/integer.ts";
import { Process, temporaryDirectory } from "../test/interop/support/processes.ts";
import { ROOT } from "../test/support/project.ts";
import { script } from "../test/support/script.ts";
import { builtCheckout } from "./built-checkout.ts";

const options = script("bench:restart", "time from the start of a server until it serves")
  .option("--nodes <n>", "nodes of 100 bytes in the snapshot", whole(1000), 1_000_000)
  .option("--logged <n>", "more nodes, in the log after it; the default is half of snapCount", whole(0), 50_000)
  .option("--runs <n>", "starts of each side", whole(1), 3)
  .option("--against <checkout>", "another built checkout, started in turns with this one", builtCheckout)
  .parse()
  .opts<{ nodes: number; logged: number; runs: number; against?: string }>();

const directory = temporaryDirectory("restart");
const config = path.join(directory, "zoo.cfg");
fs.writeFileSync(
  config,
  `dataDir=${directory}\nclientPort=0\nclientPortAddress=127.0.0.1\nsnapCount=2000000000\nsnapSizeLimitInKb=-1\n`,
);

/** Starts a server, calls `use` once it has logged `message`, and kills it. */
async function withServer<Result>(
  checkout: string,
  message: string,
  use: (port: number, pid: number) => Result,
): Promise<Result> {
  const server = new Process(process.execPath, [path.resolve(checkout, "dist/cli/main.js"), "serve", config]);
  try {
    let [port, isReady] = [0, false];
    for await (const line of createInterface({ input: server.child.stdout! })) {
      const { msg, clientPort } = JSON.parse(line) as { msg: string; clientPort?: number };
      port = clientPort ?? port;
      isReady ||= msg === message;
      if (isReady && port !== 0) return use(port, server.child.pid!);
    }
    throw new Error(`the server of ${checkout} exited with ${await server.ended}: ${server.err}`);
  } finally {
    await server.stop("SIGKILL");
  }
}

function preload(port: number, nodes: number, batch: number): void {
  const flags = `--hosts 127.0.0.1:${port} --preload ${nodes} --value 100 --sessions 8 --depth 20 --multi ${batch} --keep`;
  if (nodes > 0) execFileSync(path.join(ROOT, "bench/server/zkload"), flags.split(" "));
}

execFileSync("make", ["-s", "-C", path.join(ROOT, "bench/server"), "zkload"]);
await withServer(ROOT, "serving", (port) => preload(port, options.nodes, 50));
await withServer(ROOT, "took a snapshot", (port) => preload(port, options.logged, 1));
const files = path.join(directory, "version-2");
const prepared = fs.readdirSync(files);

const sides = [...(options.against === undefined ? [] : [options.against]), ROOT].map((checkout) => ({
  checkout,
  seconds: [] as number[],
  residentKib: 0,
}));
for (let run = 0; run < options.runs; run++) {
  for (const side of sides) {
    const began = performance.now();
    await withServer(side.checkout, "serving", (_port, pid) => {
      side.seconds.push((performance.now() - began) / 1000);
      side.residentKib = Number(/VmRSS:\s*(\d+)/.exec(fs.readFileSync(`/proc/${pid}/status`, "utf8"))![1]);
    });
    for (const name of fs.readdirSync(files)) if (!prepared.includes(name)) fs.rmSync(path.join(files, name));
  }
}
const medians = sides.map(({ seconds }) => seconds.toSorted((a, b) => a - b)[seconds.length >> 1]!);
for (const [i, { checkout, seconds, residentKib }] of sides.entries()) {
  const each = seconds.map((one) => one.toFixed(2)).join(", ");
  console.log(
    `${checkout}: median ${medians[i]!.toFixed(2)} s (${each}), ${Math.round(residentKib / 1024)} MiB resident`,
  );
}
if (sides.length > 1) console.log(`this checkout is ${(medians[0]! / medians[1]!).toFixed(2)} times as fast`);
