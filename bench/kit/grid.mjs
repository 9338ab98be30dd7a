// node bench/kit/grid.mjs OTHER_CHECKOUT... [--only REGEX] [--seeds N]
// What the testing kit finds, and what its passing tests cost, in this build and in others. See bench/README.md.
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { parseArgs } from "node:util";
import { builtCheckout, count, refuse } from "../arguments.mjs";
import { bundleWorker } from "./grid/bundle.mjs";
import { CELLS, TWINS } from "./grid/cells.mjs";
import { measureCell, measureTwin } from "./grid/measure.mjs";
import { SEEDS } from "./grid/rule.mjs";
import { Searcher } from "./grid/searcher.mjs";
import { failsHere, Table } from "./grid/table.mjs";

const USAGE = "usage: node bench/kit/grid.mjs OTHER_CHECKOUT... [--only REGEX] [--seeds N]";
/** A lane has a worker for each build, and keeps one of them busy. */
const LANES = 2;

const { others, only, seedCount } = readArguments();
const checkouts = [path.join(import.meta.dirname, "../.."), ...others].map(builtCheckout);
const cells = CELLS.filter(({ name }) => only.test(name));
const twins = TWINS.filter(({ name }) => only.test(name));
const names = [...cells, ...twins].map(({ name }) => name);
if (names.length === 0) refuse(`--only matches no cell or twin: ${only}`);

const table = new Table(["this build", ...others], names);
const scratch = realpathSync(mkdtempSync(path.join(tmpdir(), "vivarium-grid-")));
process.on("exit", () => rmSync(scratch, { recursive: true, force: true }));
process.on("SIGINT", () => process.exit(130));
const lanes = [];
try {
  const workers = checkouts.map((_, build) => path.join(scratch, `worker-${build}.mjs`));
  await Promise.all(checkouts.map((checkout, build) => bundleWorker(checkout, workers[build])));
  while (lanes.length < LANES) lanes.push(workers.map((worker) => new Searcher(worker)));
  process.exitCode = (await runGrid()) ? 0 : 1;
} catch (error) {
  console.error(error.message);
  process.exitCode = 2;
} finally {
  await Promise.all(lanes.flat().map((searcher) => searcher.close()));
}

/** Resolves with whether no cell is worse and no twin fails. The twins come last, when the workers are warm. */
async function runGrid() {
  if (cells.length > 0) console.log(table.header("bug found"));
  const cellResults = await inLanes(cells, async (lane, cell) => {
    const result = await measureCell(lane, cell, seedCount);
    console.log(table.cell(result));
    return result;
  });
  if (twins.length > 0) console.log(table.header("CPU time"));
  const twinResults = await inLanes(twins, async (lane, twin) => {
    const result = await measureTwin(lane, twin, twins.indexOf(twin));
    console.log(table.twin(result));
    return result;
  });
  console.log(`\n${table.summary(cellResults, twinResults)}`);
  return !cellResults.some(({ verdict }) => verdict === "worse") && !twinResults.some(failsHere);
}

/** Each lane takes the next item when it is free. */
async function inLanes(items, measure) {
  const waiting = [...items];
  const results = [];
  const work = async (lane) => {
    while (waiting.length > 0) results.push(await measure(lane, waiting.shift()));
  };
  await Promise.all(lanes.map(work));
  return results;
}

function readArguments() {
  const options = { only: { type: "string", default: "" }, seeds: { type: "string", default: `${SEEDS}` } };
  try {
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    if (positionals.length === 0) refuse(USAGE);
    return { others: positionals, only: new RegExp(values.only), seedCount: count("--seeds", values.seeds) };
  } catch (error) {
    return refuse(error instanceof SyntaxError ? `--only: ${error.message}` : USAGE);
  }
}
