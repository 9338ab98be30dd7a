/** A process that reads one small node at a time. It answers each message with the longest wait since the last one. */
import { setTimeout as delay } from "node:timers/promises";
import { connect } from "../../net/client/client.ts";

export interface Waits {
  readonly longest: number;
  readonly failures: number;
}

const zk = await connect(process.argv[2]!, { sessionTimeout: 10_000 });
let longest = 0;
let failures = 0;
let since: number | undefined;

process.on("disconnect", () => process.exit());
process.on("message", () => {
  process.send!({ longest: Math.max(longest, performance.now() - (since ?? Infinity)), failures } satisfies Waits);
  longest = failures = 0;
});
process.send!("connected");
for (;;) {
  since = performance.now();
  await zk.exists("/zookeeper").catch(() => failures++);
  longest = Math.max(longest, performance.now() - since);
  since = undefined;
  await delay(2);
}
