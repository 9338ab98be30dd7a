/**
 * Reads the membership from a simulated disk at a server's start, as a real server does: the dynamic file that zoo.cfg
 * names, and the last proposed configuration. Only a reconfig changes these files.
 */
import type { EnsembleConfig } from "../../core/config.ts";
import { decodeUtf8, encodeUtf8 } from "../../core/jute/utf8.ts";
import { QuorumConfig } from "../../core/quorum/config.ts";
import { nextFileName } from "../../core/server/dynamic-config.ts";
import type { Disk } from "../world/disk/disk.ts";

const STATIC_FILE = "zoo.cfg";
const DYNAMIC_FILE = /^dynamicConfigFile=(.*\.dynamic\.([0-9a-f]+))$/m;

/** `first`: the initial configuration, which applies until a reconfig has written a dynamic file. */
export function configOnDisk(disk: Disk, id: number, first: EnsembleConfig): EnsembleConfig {
  if (disk.file(pathOf(STATIC_FILE)) === undefined) disk.put(pathOf(STATIC_FILE), encodeUtf8("# members\n"));
  const found = DYNAMIC_FILE.exec(read(disk, STATIC_FILE) ?? "");
  const lines = found === null ? undefined : read(disk, found[1]!);
  const members = lines === undefined ? undefined : `${lines}version=${found![2]}`;
  const proposedMembers = read(disk, nextFileName(STATIC_FILE));
  const more = { configFile: STATIC_FILE, ...(proposedMembers !== undefined && { proposedMembers }) };
  if (members === undefined) return { ...first, ...more };
  const config = parseConfig(members);
  if (config?.has(id) === true) return { ...first, ...more, members, peerType: config.members.get(id)!.role };
  // A removed server cannot start with this file. Its operator restores the initial configuration, and leaves it the
  // newest one as proposed: alone, the initial one would win over all that the server has acknowledged.
  const isProposedNewer = (parseConfig(proposedMembers)?.version ?? -1) > (config?.version ?? -1);
  return { ...first, ...more, proposedMembers: isProposedNewer ? proposedMembers : members };
}

/** Undefined if the text is invalid. */
export function parseConfig(text: string = ""): QuorumConfig | undefined {
  const config = QuorumConfig.parse(text);
  return "error" in config ? undefined : config;
}

function read(disk: Disk, name: string): string | undefined {
  const file = disk.file(pathOf(name));
  return file === undefined ? undefined : decodeUtf8(file.read(0, file.size), 0, file.size);
}
function pathOf(name: string): string {
  return `conf/${name}`;
}
