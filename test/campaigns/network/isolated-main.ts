/** The process that `runIsolated` starts inside the namespaces. */
import { writeFileSync } from "node:fs";

const [module, task, resultFile] = process.argv.slice(2) as [string, string, string];
const { work } = (await import(module)) as { work: (task: unknown) => Promise<unknown> };
writeFileSync(resultFile, JSON.stringify(await work(JSON.parse(task))));
process.exit();
