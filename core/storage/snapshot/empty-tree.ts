import type { ServerConfig } from "../../config.ts";
import { DataTree } from "../../tree/data-tree.ts";

/** An empty tree with the options of `config`. `loadsInSlices` is for a server that handles events while it loads. */
export function emptyTree(config: ServerConfig, loadsInSlices: boolean = false): DataTree {
  const { extendedTypesEnabled: extendedTypes, emulate353TTLNodes: emulate353, digestEnabled: digest } = config;
  return new DataTree({ extendedTypes, emulate353, digest, loadsInSlices, limits: config.limits });
}
