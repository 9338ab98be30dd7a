/** What `npm run build` records: packaging/stamp.mjs replaces the built module. A user's bundle carries it along. */
export interface BuildStamp {
  readonly version: string;
  /** ISO 8601. */
  readonly time: string;
}

/** Undefined when the server runs from the sources. */
export const BUILD_STAMP: BuildStamp | undefined = undefined;
