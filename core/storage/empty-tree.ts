import type { ServerConfig } from "../config.ts";
import { DataTree } from "../tree/data-tree.ts";

/** A tree as `config` wants it, for a history to be read into. `loadsInSlices` is for a server that serves meanwhile. */
export function emptyTree(config: ServerConfig, loadsInSlices: boolean = false): DataTree {
  const { extendedTypesEnabled: extendedTypes, emulate353TTLNodes: emulate353, digestEnabled: digest } = config;
  return new DataTree({ extendedTypes, emulate353, digest, loadsInSlices });
}
