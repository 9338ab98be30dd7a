import { startServer } from "../../net/server.ts";
import { testOldNodes } from "./old-nodes.ts";

testOldNodes(async (dataDir) => {
  const server = await startServer({ dataDir, clientPort: 0, clientPortAddress: "127.0.0.1", forceSync: "no" });
  return { port: server.clientPort, stop: () => server.stop() };
});
