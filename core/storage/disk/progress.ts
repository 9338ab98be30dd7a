import type { Context, Millis } from "../../actor.ts";

const INTERVAL: Millis = 2000;

/** Logs how far a long job has come. A short job logs nothing. */
export function progressLog(start: Context, message: string): (cx: Context, fields: Record<string, unknown>) => void {
  let due = start.now + INTERVAL;
  return (cx, fields) => {
    if (cx.now < due) return;
    due = cx.now + INTERVAL;
    cx.facts.log("info", message, fields);
  };
}
