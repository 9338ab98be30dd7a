/** Calls the simulator in a web worker (worker.ts), which starts on first use and is replaced after a timeout. */
import type { Api } from "./worker.ts";

export type Simulator = <Method extends keyof Api>(
  method: Method,
  ...args: Parameters<Api[Method]>
) => Promise<ReturnType<Api[Method]>>;

const TIMEOUT_SECONDS = 60;

export function startSimulator(source: string): Simulator {
  const url = URL.createObjectURL(new Blob([source], { type: "text/javascript" }));
  let worker: Worker | undefined;
  return (method, ...args) =>
    new Promise((resolve, reject) => {
      const own = (worker ??= new Worker(url));
      const { port1, port2 } = new MessageChannel();
      const timer = setTimeout(() => {
        own.terminate();
        if (worker === own) worker = undefined;
        reject(new Error(`The simulation was stopped after ${TIMEOUT_SECONDS} s.`));
      }, TIMEOUT_SECONDS * 1000);
      port1.onmessage = ({ data }) => {
        clearTimeout(timer);
        port1.close();
        if ("error" in data) reject(new Error(data.error));
        else resolve(data.result);
      };
      own.postMessage([method, args], [port2]);
    });
}
