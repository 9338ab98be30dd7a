/** The reference of the simulator. */
import { FAULT_KINDS } from "../../../sim/faults/table.ts";
import type { Scenario } from "../../../sim/scenario/scenario.ts";
import { DEFAULT_SCENARIO } from "../../../sim/scenario/scenario.ts";
import { plain } from "../../../sim/base/schema.ts";
import { STEP_SCHEMAS } from "../../../sim/workload/steps.ts";
import { fieldsOf } from "../fields.ts";
import { code, table } from "./markdown.ts";

export const SIMULATOR_PARTS = {
  faults: () =>
    table(
      ["`kind`", "what goes wrong", "other fields", "real"],
      FAULT_KINDS.map((row) => [code(row.kind), row.about, fieldsOf(row.schema, "kind"), row.real ?? ""]),
    ) +
    "\n\nA field with `?` may be left out. Times are in milliseconds, and `down` is the time until a restart. " +
    '`down`, `lasts` and `stale` may be `"forever"`. ' +
    "`name` is a part of a file's name.\n\n" +
    'The column "real" says how `vivarium replay --real` injects the fault into real server processes. ' +
    "A fault without an entry in that column exists only in the simulator.",
  scenario: () =>
    table(
      ["key", "default", "meaning"],
      Object.entries(SCENARIO_KEYS).map(([key, meaning]) => {
        const value = DEFAULT_SCENARIO[key as keyof Scenario];
        return [code(key), value === undefined ? "" : code(JSON.stringify(value, plain)), meaning];
      }),
    ),
  steps: () => {
    const ops = new Map<string, string[]>();
    for (const [op, schema] of STEP_SCHEMAS) {
      const fields = fieldsOf(schema, "op").replace(/(, )?`at`.*/, "");
      ops.set(fields, [...(ops.get(fields) ?? []), code(op)]);
    }
    const rows = Array.from(ops, ([fields, names]) => [names.join(", "), fields]);
    return table(["`op`", "fields of its own"], rows);
  },
};

const SCENARIO_KEYS: Readonly<Record<keyof Scenario, string>> = {
  name: "the name in timelines and file names",
  about: "a one-line description",
  seed: "decides latencies and TCP segmentation",
  voters: "number of voting servers: `server1`, …",
  observers: "number of observers, numbered after the voters",
  firstId:
    "the id of the first server, from 0 to 255: with 127, they are `server127`, `server128`, …; not with `standalone`, `procedure` or `probes`",
  standalone: "true: a standalone server instead of an ensemble; needs one voter",
  config: "[server settings](#server-settings)",
  ensemble: "ensemble settings, such as `syncLimit`",
  oneVolume: "false: the log has its own disk",
  network:
    "latency in microseconds, segmentation, and window in bytes. An unanswered attempt to connect fails after `connectTimeout` microseconds; with `synRetries` (0 to 10; Linux has 6) its SYN is sent again after 1, 2, 4, … s instead",
  disk: "operation times in microseconds, and capacity in bytes",
  clocks: "per server: `drift` (parts per million), `monotonicOrigin`, `wallOrigin`, `timerSlack`",
  clients:
    "`client1`, …, 10000 at most: each with `sessionTimeout`, `pipeline` (most requests in flight), `steps` or `plays` (a recipe), `expect` ([watch events](#watch-events)), `readOnly` (accepts read-only servers), a [`dialect`](../reference/scenario-file.md#clientsdialect), or `library` ([uses the client library](../reference/scenario-file.md#clientslibrary)) with `chroot`, `watchBatch`, `fastFailover`, `retry`, `requestTimeout` and `sasl`",
  faults:
    "the schedule: each entry has `when` and `fault`, and may have [`repeat`](#repetition) and [`optional`](#faults-that-do-not-act-as-written)",
  expect: "when there must be [a leader](#the-leader), or none, or the same one",
  calmAt: "the time in milliseconds at which all faults heal",
  sizes:
    "lowers the servers' internal sizes, so that a short run reaches them: `bytes` for buffers and batches, `nodes` for one step of a snapshot, and `txns` for the transactions that stay in memory",
  limits:
    'sets [internal limits](../reference/scenario-file.md#limits) by name, as in `{ "heldInputBytes": 1024 }`, and overrides `sizes`',
  weights: "the weight of each voter, from 0 on; like `groups`, not with `reconfigEnabled`",
  groups: "the group of each voter; a quorum has most of the weight in most of the groups",
  turn: "`[least, most]`: the delay of a timer that is already due, in microseconds. A long delay slows work that a server does in steps, such as a snapshot",
  quorumSasl: "true: servers authenticate each other with DIGEST-MD5",
  connectionTokens: "turns the connection throttle on, with this many tokens",
  phases:
    "the optional [phases](../reference/scenario-file.md#phases) after `calmAt`; without this key, all but `quorum`, `aftermath` and `answers`",
  probes: "[scripted clients](../reference/scenario-file.md#probes) that run after the faults heal",
  strict: "true: [waive no invariant](../reference/faults.md#runs-with-waivers), as with `replay --strict`",
  failFast:
    "true: end at the first [wrong step](../reference/invariants.md#every-step), without waiting for harm; `explore` sets it",
  procedure: "[an operator's steps](../reference/scenario-file.md#procedure), instead of `clients` and `phases`",
  trouble: "a lasting fault of the leader for the final liveness check; an unknown name lists them",
};
