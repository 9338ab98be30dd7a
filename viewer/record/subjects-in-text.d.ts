import type { Violation } from "../../sim/run/report.ts";
import type { ClientEvents } from "../../sim/timeline/event-log.ts";
/** Those of `hosts` whose names occur in a text as whole words. */
export declare function hostsIn(text: string, hosts: readonly string[]): string[];
export declare function withSubjects(violation: Violation, names: readonly string[], history: ClientEvents): Violation;
