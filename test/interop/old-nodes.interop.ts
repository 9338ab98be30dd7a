/** Apache 3.9 does not skip version -1, gives out negative numbers, and restores a child watch by pzxid alone. */
import { testOldNodes } from "../recipes/old-nodes.ts";
import { startServer } from "./support/servers.ts";

testOldNodes((dataDir) => startServer("apache", { dataDir }));
