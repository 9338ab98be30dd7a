/**
 * Converts a run's event log to diagram items, one lane for each host: roles, faults (drawn as bands), critical
 * sections and protocol events. In the log, `said` is a line that a process logged. Open intervals end at Infinity.
 */
import { formatSession, formatZxid } from "../../sim/base/names.ts";
import { targetsOf } from "../../sim/faults/table.ts";
import type { FaultEvent, LineSource, RunEvent } from "../../sim/timeline/event-log.ts";
import { ERROR_EXITS, formatFaultEvent } from "../../sim/timeline/event-log.ts";
import type { Operations } from "../../sim/timeline/operations.ts";
import type { Item, Tone } from "../recording.ts";
import type { RoleName } from "../../core/actor.ts";
import type { Fact } from "./facts.ts";
import { withFact } from "./facts.ts";
import type { Probe } from "./probe.ts";

const ROLES: Readonly<Partial<Record<RoleName, readonly [string, Tone]>>> = {
  leading: ["leader", "leader"],
  following: ["follower", "follower"],
  observing: ["observer", "other"],
  readonly: ["read-only", "warn"],
};
const HISTORY: Fact = { type: "history" };
const SYNCS = { diff: "DIFF up to", trunc: "TRUNC to", snap: "SNAP at" };

export class HostItems {
  readonly items: Item[] = [];
  /** The first item that each event has added. */
  readonly byEvent: Map<RunEvent, Item> = new Map();
  readonly #operations: Operations;
  readonly #standalone: boolean;
  readonly #probe: Probe | undefined;
  /** For each host, its current role or connection, and (in `#down`) the fault band that ends with its restart. */
  readonly #roles = new Map<string, Item>();
  readonly #down = new Map<string, Item>();
  readonly #sections = new Set<Item>();
  readonly #epochs = new Map<string, number>();
  readonly #committed = new Set<number>();
  readonly #sessions = new Map<string, bigint>();
  /** The last error of each process. */
  readonly #errors = new Map<string, Item>();
  /** The fault bands that end when all faults heal. */
  readonly #lasting: Item[] = [];

  constructor(operations: Operations, standalone: boolean, probe?: Probe) {
    this.#operations = operations;
    this.#standalone = standalone;
    this.#probe = probe;
  }

  on(event: RunEvent): void {
    const count = this.items.length;
    this.#add(event);
    if (this.items.length > count) this.byEvent.set(event, this.items[count]!);
  }

  #add(event: RunEvent): void {
    const { at } = event;
    switch (event.kind) {
      case "fault":
        return this.#onFault(event);
      case "left":
        return this.#point(event.host, at, `stops ${event.role}: ${event.reason}`);
      case "closed":
      case "visited":
      case "unsent":
        return this.#point(event.host, at, event.text);
      case "repair":
        return this.#point(event.host, at, event.text, event.mark === "repairStarted" ? HISTORY : undefined);
      case "said":
        if (event.source === "recipe") return this.#point(event.host, at, event.text, { type: "recipe", event });
        return this.#onLog(event.host, at, event.text, event.source);
      case "connected": {
        const { client, server, session } = event.connection;
        if (this.#sessions.get(client) === session)
          this.#point(client, at, `reconnects to ${server}`, { type: "reconnect" });
        this.#sessions.set(client, session);
        return this.#role(client, at, `session ${formatSession(session)} via ${server}`, "idle");
      }
      case "ended": {
        const { host, exit } = event;
        close(this.#roles.get(host), at);
        for (const section of this.#sections)
          if (section.lane === host && this.#sections.delete(section)) close(section, at);
        if (this.#down.get(host)?.at === at) return;
        const why =
          exit.kind === "halted"
            ? `exits: ${exit.reason}`
            : exit.kind === "threw"
              ? `fails: ${String(exit.error)}`
              : "is down";
        const isError = exit.kind === "threw" || (exit.kind === "halted" && exit.code !== 0);
        return this.#goDown(host, at, `${host} ${why}`, isError ? { type: "errorExit" } : undefined);
      }
      default:
        if ("host" in event) this.#onStep(event);
    }
  }

  #onStep(event: RunEvent & { readonly host: string }): void {
    const { at, host } = event;
    const point = (label: string, zxid?: number, fact?: Fact): void => this.#point(host, at, label, fact, zxid);
    const history = (label: string, zxid: number): void =>
      this.#point(host, at, `${label} ${formatZxid(zxid)}`, zxid === 0 ? undefined : HISTORY);
    switch (event.kind) {
      case "role": {
        const [role, { epoch }] = [ROLES[event.role], event];
        if (role !== undefined && epoch > 0) return this.#role(host, at, `${role[0]}, epoch ${epoch}`, role[1]);
        return this.#role(host, at, role === undefined ? "looking" : `syncing as ${role[0]}`, "idle");
      }
      case "recovered":
        this.#role(host, at, this.#standalone ? "standalone" : "looking", this.#standalone ? "leader" : "idle");
        return event.zxid < 0 ? undefined : history("starts with last zxid", event.zxid);
      case "elected":
        return point(`elects ${event.leader}`);
      case "promised":
      case "adopted": {
        const { kind, epoch } = event;
        // A server also reports the epochs that it reads on starting.
        if ((this.#epochs.get(host + kind) ?? 0) === epoch) return;
        this.#epochs.set(host + kind, epoch);
        return point(`writes ${kind === "promised" ? "acceptedEpoch" : "currentEpoch"} ${epoch}`);
      }
      case "established":
        return history(`establishes epoch ${event.epoch} with last zxid`, event.zxid);
      case "synced":
        return history(`receives ${SYNCS[event.how]}`, event.zxid);
      case "activated": {
        const voters = this.#operations.ofZxid(event.zxid)?.voters;
        return voters && point(`activates voters {${voters.join(", ")}}`, event.zxid);
      }
      case "txn": {
        const { step, zxid } = event;
        if (step !== "committed" || this.#committed.has(zxid)) return;
        this.#committed.add(zxid);
        const { what = "", ends = "", closes } = this.#operations.ofZxid(zxid, { host, at }) ?? {};
        for (const [client, session] of this.#sessions) if (session === closes) close(this.#roles.get(client), at);
        if (ends === "") return point(`commits ${formatZxid(zxid)}`, zxid);
        return point(`commits ${formatZxid(zxid)}: ${what}`, zxid, { type: "expiry", client: ends });
      }
      default:
    }
  }

  #onFault(event: FaultEvent): void {
    const { at, fault } = event;
    if (fault.kind === "heal") return this.#lasting.splice(0).forEach((band) => close(band, at));
    const label = formatFaultEvent(event);
    // A real run does not measure effects.
    const affected = this.#probe?.affectedBy(event) ?? targetsOf(fault);
    const error = fault.kind === "crash" && ERROR_EXITS.has(event.scheduled) ? this.#errors.get(fault.host) : undefined;
    const fact: Fact = { type: "injected", affected, error };
    if ("down" in fault && fault.kind !== "oldDisk") return this.#goDown(fault.host, at, label, fact);
    for (const lane of new Set(targetsOf(fault))) {
      // The sides of a partition get different colors.
      const side = fault.kind === "partition" ? fault.groups.findIndex((group) => group.includes(lane)) : 0;
      const end = at + ("lasts" in fault ? fault.lasts * 1000 : 0);
      const band: Item = { kind: "fault", lane, at, end, label, tone: side % 2 === 0 ? "warn" : "other" };
      this.items.push(withFact(band, fact));
      this.#lasting.push(band);
    }
  }

  /** `exclusive` of the testing kit logs "enters NAME" and "leaves NAME". So does a program under `chaos`, without a source. */
  #onLog(lane: string, at: number, text: string, source: LineSource = "section"): void {
    close(this.#down.get(lane), at);
    if (source === "error") {
      const error: Item = { kind: "event", lane, at, label: text };
      this.#errors.set(lane, error);
      return void this.items.push(error);
    }
    if (source !== "section") return this.#point(lane, at, text);
    const [, verb, name] = /^(enters|leaves) (.*)/.exec(text) ?? [];
    const label = `holds ${name}`;
    if (verb === "enters") {
      const section: Item = { kind: "section", lane, at, end: Infinity, label };
      this.#sections.add(section);
      return void this.items.push(section);
    }
    const open = [...this.#sections].find((section) => section.lane === lane && section.label === label);
    if (open === undefined) return this.#point(lane, at, text);
    close(open, at);
    this.#sections.delete(open);
  }

  #goDown(lane: string, at: number, label: string, fact: Fact | undefined): void {
    close(this.#down.get(lane), at);
    this.items.push(withFact({ kind: "fault", lane, at, end: Infinity, label, tone: "bad" }, fact));
    this.#down.set(lane, this.items.at(-1)!);
  }

  #role(lane: string, at: number, label: string, tone: Tone): void {
    const current = this.#roles.get(lane);
    if (current?.label === label && current.end === Infinity) return;
    close(current, at);
    close(this.#down.get(lane), at);
    this.items.push({ kind: "role", lane, at, end: Infinity, label, tone });
    this.#roles.set(lane, this.items.at(-1)!);
  }

  #point(lane: string, at: number, label: string, fact?: Fact, zxid?: number): void {
    const keywords = fact?.type === "expiry" && { keywords: "session expired, sessions expired, expiry" };
    const item: Item = { kind: "event", lane, at, label, ...(zxid && { zxid: formatZxid(zxid) }), ...keywords };
    this.items.push(withFact(item, fact));
  }
}

function close(item: Item | undefined, at: number): void {
  if (item !== undefined) item.end = Math.min(item.end!, at);
}
