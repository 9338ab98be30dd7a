/** The progress of a transfer, on standard error: every second on a terminal, and otherwise every ten seconds. */
import { sizeText } from "../../net/directories/volume-size.ts";

export interface Progress {
  /** Undefined until the transfer has begun. */
  bytes: number | undefined;
  total: number | undefined;
  stop(): void;
}

export function showProgress(verb: string): Progress {
  const { stderr } = process;
  const startedAt = performance.now();
  const clear = stderr.isTTY ? "\r\u001B[K" : "";
  const print = (): void => {
    const { bytes, total } = progress;
    const state =
      bytes === undefined || bytes === total
        ? "Waiting for the server"
        : `${verb} ${sizeText(bytes)}${total === undefined ? "" : ` of ${sizeText(total)}`}`;
    stderr.write(`${clear}${state} (${Math.round((performance.now() - startedAt) / 1000)} s)${clear ? "" : "\n"}`);
  };
  const timer = setInterval(print, stderr.isTTY ? 1000 : 10_000);
  const progress: Progress = {
    bytes: undefined,
    total: undefined,
    stop() {
      clearInterval(timer);
      stderr.write(clear);
    },
  };
  return progress;
}
