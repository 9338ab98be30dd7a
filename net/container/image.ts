/** Tells for which image a container was written. Files often carry variables of another image, which their own ignores. */
import type { Findings } from "../config/findings.ts";
import type { Mounts } from "./mounts.ts";
import { DATA_DIRECTORIES, IMAGE_NAMES, IMAGES, isKeyVariable, VARIABLES } from "./variables.ts";
import type { Image } from "./variables.ts";

type Given = ReadonlyMap<string, string>;

export interface Choice {
  readonly image: Image;
  /** Variables of other images, unless both the volumes and the variables show that they are the stray ones. */
  readonly rivals: readonly string[];
}

/** Bitnami's image has these variables of the official image too. */
const SHARED = /^(JVMFLAGS|ZOO_(TICK_TIME|(INIT|SYNC)_LIMIT|MAX_CLIENT_CNXNS|4LW_COMMANDS_WHITELIST|\w+_DIR))$/;

/**
 * The volumes decide between the images whose variables are set. If they do not, the variables decide alone. The first
 * rule that applies gives the image:
 *
 * 1. The data, or the only data volume, is in Confluent's or Bitnami's directory, and a variable of that image is set.
 * 2. ZOO_SERVERS means the official image if it has `server.N=`, and otherwise Bitnami's.
 * 3. ZOOKEEPER_SERVERS means Confluent's.
 * 4. ZOO_MY_ID or ZOO_STANDALONE_ENABLED means the official image.
 * 5. Any other variable means the image to which it belongs.
 */
export function chooseImage(given: Given, mounts: Mounts, findings: Findings): Choice {
  const guess = imageOfVariables(given);
  const rivals = IMAGES.filter((image) => image !== guess).flatMap((image) => signsOf(image, given));
  const owner = imageOfVolumes(mounts);
  if (owner === undefined || !couldBe(owner, given, guess)) return { image: guess, rivals };
  const list = ["ZOO_SERVERS", "ZOOKEEPER_SERVERS"].find((name) => given.has(name));
  const listsEnsemble = (name: string): boolean => (given.get(name)?.match(/:\d+:\d+/g) ?? []).length > 1;
  const hasOwnList = owner === "confluent" && listsEnsemble("ZOOKEEPER_SERVERS");
  if (owner === guess) return { image: owner, rivals: [] };
  // 0.4.0 went by the variables alone. An upgrade must not put a `skipACL` in force that it ignored.
  const overruled = { image: owner, rivals: [...signsOf(guess, given), ...(list === "ZOO_SERVERS" ? [list] : [])] };
  if (list === undefined || hasOwnList) return overruled;

  // Without the list, each member of an ensemble would serve alone, with data of its own.
  const directory = DATA_DIRECTORIES[owner];
  if (mounts.holdsEnsembleData(directory)) return { image: guess, rivals };
  if (listsEnsemble(list)) {
    const signs = signsOf(owner, given).join(", ");
    findings.add(
      "error",
      `${list} lists an ensemble for ${IMAGE_NAMES[guess]}, but ${signs} and the volume for ${directory} belong to ` +
        `${IMAGE_NAMES[owner]}, which ignores that list; if this server runs alone, remove ${list}; ` +
        `if it is a member of that ensemble, remove ${signs}`,
    );
  }
  return overruled;
}

function imageOfVariables(given: Given): Image {
  const members = given.get("ZOO_SERVERS");
  if (members !== undefined) return members.includes("=") ? "official" : "bitnami";
  if (given.has("ZOOKEEPER_SERVERS")) return "confluent";
  if (signsOf("official", given).length > 0) return "official";
  const bitnami = signsOf("bitnami", given);
  if (bitnami.some((name) => name.startsWith("ZOO_"))) return "bitnami";
  if (signsOf("confluent", given).length > 0) return "confluent";
  return bitnami.length > 0 ? "bitnami" : "official";
}

/** The official image's directory is also this image's default, so it is used with the variables of all three. */
function imageOfVolumes(mounts: Mounts): Image | undefined {
  const used = IMAGES.filter((image) => mounts.holdsData(DATA_DIRECTORIES[image]));
  const mounted = IMAGES.filter((image) => image !== "official" && mounts.isMounted(DATA_DIRECTORIES[image]));
  const [only, ...more] = used.length > 0 ? used : mounted;
  return only === "official" || more.length > 0 ? undefined : only;
}

function couldBe(image: Image, given: Given, guess: Image): boolean {
  if (image === guess) return true;
  // Bitnami's image fails on the official image's list of members.
  if (image === "bitnami" && given.has("ZOO_SERVERS")) return false;
  if (signsOf(image, given).length > 0) return true;
  // Bitnami's image needs no variable of its own.
  const isOfficial = (name: string): boolean => name in VARIABLES.official && !SHARED.test(name);
  return image === "bitnami" && guess === "official" && ![...given.keys()].some(isOfficial);
}

/** The given variables that point to this image. Most of the official image's work with the others too. */
function signsOf(image: Image, given: Given): string[] {
  const pattern = {
    official: /^ZOO_(MY_ID|STANDALONE_ENABLED)$/,
    confluent: /^(ZOOKEEPER_|KAFKA_OPTS)/,
    bitnami: /^(ZOO_(?!SERVERS$)|ALLOW_)/,
  }[image];
  return [...given.keys()].filter(
    (name) => pattern.test(name) && (name in VARIABLES[image] || (image === "bitnami" && isKeyVariable(name))),
  );
}
