/** Reports data that would end with the container, whatever has chosen its directories. */
import type { Findings } from "../config/findings.ts";
import { isWithin } from "./mounts.ts";
import type { Mounts } from "./mounts.ts";
import { DATA_DIRECTORIES } from "./variables.ts";

/** `source` names what has chosen `directories`, of which the first is `dataDir`. */
export function checkPersistence(
  directories: readonly string[],
  source: string,
  isInImage: boolean,
  mounts: Mounts,
  findings: Findings,
): void {
  const passing = directories.filter((each) => !mounts.outlivesContainer(each));
  if (passing.length === 0) return;
  const unused = Object.values(DATA_DIRECTORIES).find(
    (known) => mounts.isMounted(known) && !directories.some((each) => isWithin(each, known)),
  );
  const hasData = directories.some((each) => mounts.holdsData(each));
  const problem =
    `no volume is mounted for ${passing.join(" and ")}, so the data ends with the container` +
    (unused === undefined ? "" : `, while the volume for ${unused} is unused`);
  const place = passing.length > 1 ? "each of those directories" : "that directory";
  // Outside the image, a mount at /data may belong to another program.
  const isMistake = unused !== undefined && isInImage;
  // Data that is there already must be served.
  if (hasData)
    findings.add(
      isMistake ? "strict" : "warning",
      `${problem}; stop the container, copy ${place} into a new volume, and mount it there`,
    );
  else if (isMistake && passing[0] === directories[0])
    findings.add("error", `${source}: ${problem}; mount a volume at ${place}, or name ${unused} instead`);
  else findings.add("warning", `${problem}; before you store data, mount a volume at ${place}`);
}
