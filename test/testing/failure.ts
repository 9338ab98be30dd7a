import { rmSync } from "node:fs";
import { afterEach, beforeEach, expect, onTestFinished, vi } from "vitest";
import { SimulationError } from "../../testing/index.ts";

export const ONCE = { runs: 1, faults: [], shrinkFor: 0 } as const;

async function errorOf(run: Promise<unknown>): Promise<SimulationError> {
  const failure = (await run.catch((error: unknown) => error)) as SimulationError;
  expect(failure).toBeInstanceOf(SimulationError);
  return failure;
}

function removeSavedRun({ file }: SimulationError): void {
  if (file !== undefined) for (const type of ["json", "html"]) rmSync(file.replace(/json$/, type), { force: true });
}

/** The error that `simulate` rejects with. Removes the saved run. */
export async function failureOf(run: Promise<unknown>): Promise<SimulationError> {
  const failure = await errorOf(run);
  removeSavedRun(failure);
  return failure;
}

export const messageOf = async (run: Promise<unknown>): Promise<string> => (await failureOf(run)).message;

/** Like `failureOf`, but the saved run stays until the test ends. */
export async function savedFailureOf(run: Promise<unknown>): Promise<SimulationError> {
  const failure = await errorOf(run);
  onTestFinished(() => removeSavedRun(failure));
  return failure;
}

/** The error of `run` when it replays a saved run. */
export function replayOf({ file }: SimulationError, run: () => Promise<unknown>): Promise<SimulationError> {
  vi.stubEnv("VIVARIUM_REPLAY", file);
  return savedFailureOf(run().finally(() => vi.unstubAllEnvs()));
}

/** Fails, and then replays the saved run, which must be identical. Resolves with the first error. */
export async function failAndReplay(run: () => Promise<unknown>): Promise<SimulationError> {
  const first = await savedFailureOf(run());
  expect(first.message).not.toContain("behaved differently");
  expect((await replayOf(first, run)).message).toContain("The run is identical to the recorded one.");
  return first;
}

/** In each test of the file, these methods print nothing. Mocks and the environment are restored after it. */
export function muteConsole(...methods: ("warn" | "log")[]): void {
  beforeEach(() => methods.forEach((method) => vi.spyOn(console, method).mockReturnValue()));
  afterEach(() => {
    vi.restoreAllMocks();
    vi.unstubAllEnvs();
  });
}
