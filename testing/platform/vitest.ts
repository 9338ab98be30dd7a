/**
 * Finds the vitest that runs this file. An import could resolve to another copy, so the kit reads two of vitest's
 * globals. One of them holds vitest's public exports.
 */
import { warning } from "../warnings/warning.ts";
import type { Warning } from "../warnings/warning.ts";

/** A file, a suite or a test. */
export interface Task {
  readonly type: string;
  readonly file?: Task;
  readonly tasks?: readonly Task[];
  readonly result?: { readonly state: string; readonly startTime?: number };
  readonly context?: {
    readonly expect: object;
    /** The test has read `expect` from its context. */
    readonly _local?: boolean;
    onTestFinished(listener: () => void): void;
  };
}

export interface ExpectState {
  readonly assertionCalls?: number;
  readonly currentTestName?: string;
  readonly testPath?: string;
}

/** The exports of "vitest" that the kit uses. */
export interface VitestExports {
  readonly expect: { getState(): ExpectState };
  readonly vi: { isFakeTimers(): boolean };
  readonly chai: { readonly Assertion: new () => object; readonly assert: object };
}

export interface WorkerState {
  readonly current?: Task;
  /** The test file. Under `isolate: false`, one worker runs several in turn. */
  readonly filepath?: string;
  readonly evaluatedModules?: {
    readonly idToModuleMap: ReadonlyMap<string, { readonly evaluated?: boolean; readonly promise?: object }>;
    getModuleSourceMapById?(id: string): object | null;
  };
  readonly resolvingModules?: ReadonlySet<string>;
  readonly rpc?: {
    ensureModuleGraphEntry?(file: string, importer: string): Promise<void>;
    onUnhandledError?(error: object, type: string): unknown;
  };
  onCleanup?(listener: () => void): void;
}

/** Any of these shows that vitest is running. Its environment variables do not, because child processes inherit them. */
const GLOBALS = ["__vitest_index__", "__vitest_worker__", "__vitest_mocker__", Symbol.for("expect-global")];
/** The warnings about internals that this vitest lacks. */
export const missingInternals: Map<string, Warning> = new Map();

export function isVitest(): boolean {
  return GLOBALS.some((name) => name in globalThis);
}

export function vitestExports(): VitestExports | undefined {
  return Reflect.get(globalThis, "__vitest_index__") as VitestExports | undefined;
}

export function vitestWorker(): WorkerState | undefined {
  return Reflect.get(globalThis, "__vitest_worker__") as WorkerState | undefined;
}

/** More than one if tests run concurrently. */
export function runningTests(task: Task | undefined = vitestWorker()?.current?.file): Task[] {
  if (task?.type === "test") return task.result?.state === "run" ? [task] : [];
  return task?.tasks?.flatMap((child) => runningTests(child)) ?? [];
}

/** Whether a test of the file has begun. */
export function hasBegunTest(task: Task): boolean {
  return task.type === "test" ? task.result?.startTime !== undefined : (task.tasks?.some(hasBegunTest) ?? false);
}

/** Notes that this vitest lacks an internal, and what follows from that. Does nothing under another runner. */
export function reportMissing(internal: string, consequence: string): void {
  if (isVitest()) missingInternals.set(internal, warning("vitest-version", { internal, consequence }));
}
