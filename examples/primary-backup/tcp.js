// The same actors on TCP, with their files in ./replicas. Run: node examples/primary-backup/tcp.js
import { readdirSync } from "node:fs";
import { startActor } from "vivarium/server";
import { replica, writer } from "./actors.js";

const serve = (name, actor) => startActor(actor, { directory: `replicas/${name}`, ports: { client: 0 } });
const addressOf = (running) => `127.0.0.1:${running.ports.client}`;

const backup = await serve("backup", replica());
const primary = await serve("primary", replica({ backup: addressOf(backup) }));
const client = await startActor(writer(addressOf(primary), "apple"));
console.log(`apple: ${(await client.ended).reason}`);

await primary.stop();
await backup.stop();
console.log(`the backup has: ${readdirSync("replicas/backup/data/keys").join(", ")}`);
