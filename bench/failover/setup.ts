/** The ensemble and the session timeout that every measurement of this folder uses. */
import { Ensemble } from "../../test/interop/support/ensemble.ts";
import type { ServerKind, Settings } from "../../test/interop/support/servers.ts";

export const SESSION_TIMEOUT = 30_000;
/** Only bounds a hang. */
export const TIME_LIMIT = 60_000;
/** As zkServer.sh starts it. */
const JAVA_FLAGS = ["-Xmx1000m"];

/** Runs `use` on three new servers with default ticks. `program` is the command of another build of ours. */
export async function withEnsemble<Result>(
  { kind, program, config }: { readonly kind: ServerKind; readonly program?: string; readonly config?: Settings },
  use: (ensemble: Ensemble) => Promise<Result>,
): Promise<Result> {
  const ensemble = await Ensemble.prepare({
    kinds: [kind, kind, kind],
    proxied: false,
    javaFlags: JAVA_FLAGS,
    // All clients have one address.
    config: { maxClientCnxns: 0, ...config },
  });
  try {
    for (const member of ensemble.members) member.launch(kind, program);
    await ensemble.awaitServing(TIME_LIMIT);
    return await use(ensemble);
  } finally {
    await ensemble.close();
  }
}
