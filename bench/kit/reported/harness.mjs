// The command line and the client helpers that the staged bugs share.
import { isZooKeeperError } from "vivarium/client";
import { simulate } from "vivarium/testing";

const MODES = ["buggy", "fixed", "control", "control-fixed"];
const mode = process.argv[2] ?? "";

/** Whether the client code has its fix. */
export let fixed = mode.endsWith("fixed");
/** Whether the test places its own delay or fault, instead of generated faults. */
export const control = mode.startsWith("control");

/** The tests by name, if another program runs them. */
let collected;

/** Returns the test of a staged bug instead of running it. `load` imports its file. `isFixed` holds until the next call. */
export async function collect(name, isFixed, load) {
  collected ??= new Map();
  fixed = isFixed;
  await load();
  return collected.get(name);
}

/** Runs `test` in the mode on the command line, prints one line and exits. Only controls get `controlOptions`. */
export async function stage(name, test, controlOptions = {}) {
  if (collected !== undefined) return void collected.set(name, test);
  if (!MODES.includes(mode) || process.argv.length > 3) {
    console.error(`usage: node ${name}.mjs ${MODES.join("|")}`);
    process.exit(2);
  }
  try {
    await simulate(control ? { ...controlOptions, name, faults: [], runs: 3 } : { name }, test);
    console.log(`${name} ${mode}: passed`);
    process.exit(0);
  } catch (error) {
    const line = String(error?.message ?? error).split("\n")[0];
    console.log(`${name} ${mode}: ${error?.violation ? "violation" : "error"}: ${line}`);
    process.exit(error?.violation ? 1 : 2);
  }
}

/** A rejection handler that swallows these codes. */
export const ignore =
  (...codes) =>
  (error) => {
    if (!codes.some((code) => isZooKeeperError(error, code))) throw error;
  };

/** Repeats `action` after each connection loss. */
export async function retrying(sleep, action) {
  for (;;) {
    try {
      return await action();
    } catch (error) {
      if (!isZooKeeperError(error, "CONNECTIONLOSS")) throw error;
      await sleep(100);
    }
  }
}

/**
 * Creates an ephemeral node, at most once for each `path` in a session. Resolves with the node's path, or with undefined if
 * an attempt without a reply has created it. A marker makes every other attempt fail, because Apache's servers can apply
 * an unanswered write after later ones.
 */
export async function createOnce(zk, sleep, path, mode) {
  const marker = `/created${path.replaceAll("/", "-")}`;
  const attempt = () =>
    zk.transaction().create(marker, null, { mode: "ephemeral" }).create(path, null, { mode }).commit();
  const results = await retrying(sleep, () => attempt().catch(ignore("NODEEXISTS")));
  return results?.[1].path;
}

export function deferred() {
  let resolve;
  return { promise: new Promise((then) => (resolve = then)), resolve };
}

/** Resolves once the client has expired or is closed. */
export async function sessionEnd(zk) {
  if (!zk.over) await new Promise((resolve) => zk.onState(() => zk.over && resolve()));
}

/** Waits until the sequential node at the path `mine` is the first in its lock directory. */
export async function waitForTurn(zk, directory, mine) {
  for (;;) {
    const queue = (await zk.getChildren(directory)).sort((a, b) => a.slice(-10) - b.slice(-10));
    const place = queue.indexOf(mine.slice(directory.length + 1));
    if (place < 0) throw new Error("the lock node is gone");
    if (place === 0) return;
    const changed = deferred();
    if (await zk.exists(`${directory}/${queue[place - 1]}`, { watch: changed.resolve })) await changed.promise;
  }
}
