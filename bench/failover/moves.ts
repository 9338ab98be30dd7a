/** `npm run bench:moves`: the time until all sessions of a killed follower have resumed at the other two members. */
import path from "node:path";
import { InvalidArgumentError, Option } from "commander";
import { whole } from "../../cli/options/integer.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import type { Ensemble } from "../../test/interop/support/ensemble.ts";
import { buildRelease } from "../../test/interop/support/release.ts";
import { BUILT_COMMAND } from "../../test/support/project.ts";
import { script } from "../../test/support/script.ts";
import { builtCheckout } from "../built-checkout.ts";
import { median } from "../median.ts";
import { connectionCount, connectLight, openMany } from "./light-sessions.ts";
import { TIME_LIMIT, withEnsemble } from "./setup.ts";

/** A build is cached under its commit's name, so a branch would go stale. */
function commitHash(text: string): string {
  if (/^[\da-f]{7,40}$/.test(text)) return text;
  throw new InvalidArgumentError("Write the hash of a commit.");
}

const command = script("bench:moves", "the time until the sessions of a killed follower have resumed at the others")
  .option("--sessions <n>", "sessions that move at once", connectionCount(1), 10_000)
  .option("--rounds <n>", "moves of each side", whole(1), 3)
  .option("--against <checkout>", "another built checkout, which takes turns with this one", builtCheckout)
  .addOption(
    new Option("--against-commit <hash>", "the same with a commit, which is built first")
      .argParser(commitHash)
      .conflicts("against"),
  )
  .parse();
const { sessions, rounds, against, againstCommit } = command.opts<{
  sessions: number;
  rounds: number;
  against?: string;
  againstCommit?: string;
}>();

/** Returns the milliseconds from the first attempt to connect until the last session has its answer. */
async function move(ensemble: Ensemble): Promise<number> {
  const leader = await ensemble.awaitLeader(TIME_LIMIT);
  const origin = ensemble.members.find((member) => member !== leader)!;
  const others = ensemble.members.filter((member) => member !== origin);
  const clients = await openMany(sessions, () => connectLight(origin.clientPort));
  await origin.kill();
  for (const client of clients) client.drop();

  const began = performance.now();
  const moved = await Promise.all(
    clients.map(({ session }, i) => connectLight(others[i % others.length]!.clientPort, { resume: session })),
  );
  const took = performance.now() - began;

  if (moved.some(({ session }, i) => session.id !== clients[i]!.session.id)) throw new Error("a session has a new id");
  // The leader refuses the sync of a session that it believes to be at another member.
  await openMany(sessions, (i) => moved[i]!.ask({ type: OpCode.sync, path: "/" }));
  for (const client of moved) client.drop();
  return took;
}

const sides = [{ name: "this checkout", program: BUILT_COMMAND, times: [] as number[] }];
if (against !== undefined) sides.push({ name: against, program: path.resolve(against, "dist/cli/main.js"), times: [] });
if (againstCommit !== undefined) sides.push({ name: againstCommit, program: buildRelease(againstCommit), times: [] });

// A full listen queue would add the seconds after which TCP repeats a SYN.
const config = { clientPortListenBacklog: sessions };
for (let round = 0; round < rounds; round++) {
  for (const { program, times } of sides) times.push(await withEnsemble({ kind: "vivarium", program, config }, move));
}
for (const { name, times } of sides) {
  const each = times.map((time) => Math.round(time)).join(", ");
  console.log(`${name}: ${sessions} sessions have moved after a median of ${Math.round(median(times))} ms (${each})`);
}
const [ours, other] = sides;
if (other !== undefined)
  console.log(
    `this checkout takes ${(median(ours!.times) / median(other.times)).toFixed(2)} times as long as ${other.name}`,
  );
