/** The worker module of `npm run recipes`. */
import { simulate } from "../../../testing/index.ts";
import { CLAIMS } from "./table.ts";

export interface Share {
  readonly claim: string;
  readonly first: number;
  /** Beyond the last. */
  readonly end: number;
}

/** Resolves with the report of the first failure, if any. */
export function work({ claim, first, end }: Share): Promise<string | undefined> {
  const { body } = CLAIMS.find(({ name }) => name === claim)!;
  return simulate({ name: claim, seed: first, runs: end - first }, body).then(
    () => undefined,
    (error: Error) => error.message,
  );
}
