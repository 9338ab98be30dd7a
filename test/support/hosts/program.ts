/** Small programs of two actors. Each program ends, however its host orders the events. */
import * as fc from "fast-check";
import type { Millis } from "../../../core/actor.ts";
import { QUEUED_HIGH_WATER } from "../../../core/outbox.ts";
import { PLAIN_PORTS } from "../../../net/actor/arguments.ts";
import { FAST_NETWORK } from "../../../sim/index.ts";

export const NAMES = ["ann", "bob"] as const;
export type Name = (typeof NAMES)[number];
export type PlainPort = (typeof PLAIN_PORTS)[number];

export type Step =
  | { readonly kind: "send"; readonly size: number }
  /** The script goes on, and a timer resumes the connection. */
  | { readonly kind: "pause"; readonly lasts: Millis }
  | { readonly kind: "resume" }
  | { readonly kind: "sleep"; readonly lasts: Millis }
  /** Appends to a file, and waits for its sync. */
  | { readonly kind: "persist" }
  /** Waits only if the queue is above the mark. */
  | { readonly kind: "awaitDrained" }
  | { readonly kind: "awaitConnected" }
  /** Waits for as many bytes as the peer's script sends. */
  | { readonly kind: "awaitBytes" }
  | { readonly kind: "close"; readonly within: Millis | undefined };

/** What one end of a connection does. A `close` is the last step. */
export interface Script {
  readonly steps: readonly Step[];
  /** It answers each chunk with one byte. */
  readonly acknowledges: boolean;
}

/** The connection with the index `i` goes to `PLAIN_PORTS[i]`, which tells the listener its script. */
export interface Connection {
  readonly from: Name;
  /** `restart` is the first start of an actor that never restarts. */
  readonly opensAt: "start" | "restart";
  readonly to: "peer" | "closedPort";
  readonly dialler: Script;
  readonly listener: Script;
}

export interface Restart {
  readonly by: "throw" | "halt(1)" | "halt(0)" | "stop" | "kill";
  /** `closed`: when the connections that it has dialled have ended. */
  readonly after: Millis | "closed";
}

export interface Program {
  readonly connections: readonly Connection[];
  readonly restarts: Readonly<Record<Name, Restart | undefined>>;
}

/** No run reaches a limit of at least this. */
const LONG_LIMIT: Millis = 60_000;

export const peerOf = (name: Name): Name => (name === "ann" ? "bob" : "ann");
export const has = ({ steps }: Script, kind: Step["kind"]): boolean => steps.some((step) => step.kind === kind);
export const neverWaits = ({ kind }: Step): boolean => ["send", "pause", "resume", "close"].includes(kind);
export const sizeOf = ({ steps }: Script): number =>
  steps.reduce((sum, step) => sum + (step.kind === "send" ? step.size : 0), 0);
export const hasShortLimit = ({ steps }: Script): boolean =>
  steps.some((step) => step.kind === "close" && (step.within ?? LONG_LIMIT) < LONG_LIMIT);
/** The run of its dialler that opens a connection, from 1. */
export const runOf = ({ restarts }: Program, { from, opensAt }: Connection): number =>
  opensAt === "restart" && restarts[from] !== undefined ? 2 : 1;

const around = (size: number): fc.Arbitrary<number> => fc.integer({ min: size - 1, max: size + 1 });
const sizes = fc.oneof(
  fc.nat(100),
  around(FAST_NETWORK.window),
  around(QUEUED_HIGH_WATER),
  fc.integer({ min: QUEUED_HIGH_WATER, max: QUEUED_HIGH_WATER + FAST_NETWORK.window }),
  fc.nat(1 << 20),
  // Above what the kernel buffers for a connection on loopback.
  fc.nat(6 << 20),
);
const times = fc.nat(8);
const send = fc.record({ kind: fc.constant("send"), size: sizes });
const pause = fc.record({ kind: fc.constant("pause"), lasts: times });
const phrases: fc.Arbitrary<Step[]> = fc.oneof(
  { weight: 3, arbitrary: fc.tuple(send) },
  { weight: 2, arbitrary: fc.tuple(send, fc.constant({ kind: "awaitDrained" } as const)) },
  { weight: 3, arbitrary: fc.tuple(pause) },
  fc.tuple(fc.constant({ kind: "resume" } as const)),
  fc.tuple(fc.constant({ kind: "resume" } as const), pause),
  { weight: 2, arbitrary: fc.tuple(fc.record({ kind: fc.constant("sleep"), lasts: times })) },
  fc.tuple(fc.constant({ kind: "persist" } as const)),
);
const stepsOf = (maxLength: number): fc.Arbitrary<Step[]> =>
  fc.array(phrases, { maxLength }).map((list) => list.flat());

const limits = fc.oneof(
  { weight: 4, arbitrary: fc.constant(undefined) },
  { weight: 2, arbitrary: fc.constantFrom(Infinity, 2 ** 31, LONG_LIMIT) },
  fc.integer({ min: -1, max: 5 }),
);
const endings: fc.Arbitrary<Step[]> = fc
  .tuple(fc.constantFrom<Step[]>([], [], [{ kind: "awaitBytes" }]), limits)
  .map(([wait, within]) => [...wait, { kind: "close", within }]);
const connecting: fc.Arbitrary<Step[]> = fc
  .tuple(stepsOf(2), fc.nat(5))
  .map(([steps, roll]) => (roll < 5 ? [...steps, { kind: "awaitConnected" }] : steps));

const closers = fc.oneof(
  { weight: 8, arbitrary: fc.constantFrom("dialler", "listener") },
  { weight: 2, arbitrary: fc.constant("both") },
  fc.constant("dialler at once"),
);
const ends = fc.record({ steps: stepsOf(4), ending: endings, acknowledges: fc.boolean() });
const connections: fc.Arbitrary<Connection> = fc
  .record({
    from: fc.constantFrom(...NAMES),
    opensAt: fc.constantFrom("start", "restart"),
    to: fc.nat(11).map((roll) => (roll < 11 ? "peer" : "closedPort")),
    closer: closers,
    early: connecting,
    dialler: ends,
    listener: ends,
  })
  .map(({ closer, early, dialler, listener, ...rest }) => ({
    ...rest,
    dialler: {
      steps: [...early, ...dialler.steps, ...(closer === "listener" ? [] : dialler.ending)].filter(
        (step) => closer !== "dialler at once" || neverWaits(step),
      ),
      acknowledges: dialler.acknowledges,
    },
    listener: {
      steps: [...listener.steps, ...(closer.startsWith("dialler") ? [] : listener.ending)],
      acknowledges: listener.acknowledges,
    },
  }));

const restarts: fc.Arbitrary<Restart | undefined> = fc.oneof(
  { weight: 3, arbitrary: fc.constant(undefined) },
  fc.record({
    by: fc.constantFrom("throw", "halt(1)", "halt(0)", "stop", "kill"),
    after: fc.oneof(fc.nat(15), fc.constant("closed" as const)),
  }),
);

export const programs: fc.Arbitrary<Program> = fc.record({
  connections: fc.array(connections, { minLength: 1, maxLength: PLAIN_PORTS.length }),
  restarts: fc.record({ ann: restarts, bob: restarts }),
});
